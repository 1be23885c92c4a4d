# What the agent serves beside the metrics of Java. The names are those of its makers' example for Kafka. Values of single
# partitions are left out: a broker can have tens of thousands.
lowercaseOutputName: true
includeObjectNames:
  - "kafka.controller:type=KafkaController,name=*"
  - "kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec"
  - "kafka.log:type=LogManager,name=OfflineLogDirectoryCount"
  - "kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce"
  - "kafka.network:type=RequestMetrics,name=TotalTimeMs,request=FetchConsumer"
  - "kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent"
  - "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*"
  - "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,topic=*"
  - "kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec,topic=*"
  - "kafka.server:type=KafkaRequestHandlerPool,name=BrokerRequestHandlerAvgIdlePercent"
  - "kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent"
  - "kafka.server:type=ReplicaManager,name=*"
rules:
  - pattern: 'kafka.(\w+)<type=(\w+), name=(\w+)PerSec, topic=(.+)><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
    labels: {topic: "$4"}
  - pattern: 'kafka.(\w+)<type=(\w+), name=(\w+)PerSec><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
  - pattern: 'kafka.(\w+)<type=(\w+), name=(\w+), request=(\w+)><>(50|99)thPercentile'
    name: kafka_$1_$2_$3
    type: GAUGE
    labels: {request: "$4", quantile: "0.$5"}
  - pattern: 'kafka.(\w+)<type=(\w+), name=(\w+Percent)><>OneMinuteRate'
    name: kafka_$1_$2_$3
    type: GAUGE
  - pattern: 'kafka.(\w+)<type=(\w+), name=(\w+)><>Value'
    name: kafka_$1_$2_$3
    type: GAUGE
