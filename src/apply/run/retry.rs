//! Requests outside a wait. One that fails is repeated, so that a single lost answer decides nothing.

use std::time::Duration;

const TRIES: u32 = 3;
const PAUSE: Duration = Duration::from_millis(250);

/// The first success of a request, or its last failure.
pub(crate) async fn retried<T, E>(mut request: impl AsyncFnMut() -> Result<T, E>) -> Result<T, E> {
    for _ in 1..TRIES {
        if let Ok(answer) = request().await {
            return Ok(answer);
        }
        tokio::time::sleep(PAUSE).await;
    }
    request().await
}
