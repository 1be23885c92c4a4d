# What the agent serves beside the metrics of Java. A single server, a leader and a follower have the same names.
lowercaseOutputName: true
includeObjectNames: ["org.apache.ZooKeeperService:*"]
excludeObjectNames: ["org.apache.ZooKeeperService:name1=Connections,*", "org.apache.ZooKeeperService:name3=Connections,*"]
rules:
  - pattern: '<>(AvgRequestLatency|MaxRequestLatency|OutstandingRequests|NumAliveConnections|NodeCount|WatchCount):'
    name: zookeeper_$1
    type: GAUGE
  - pattern: '<>(PacketsReceived|PacketsSent):'
    name: zookeeper_$1_total
    type: COUNTER
  - pattern: 'name2=Leader><>TickTime:'
    name: zookeeper_leader
    value: 1
    type: GAUGE
