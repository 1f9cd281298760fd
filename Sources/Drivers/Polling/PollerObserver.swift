import Delivery

/// Keeps the health of mappings and pipes beyond the life of their pollers.
package protocol PollerObserver: AnyObject {
    /// A batch has failed.
    func note(_ failure: DeliveryFailure, of poller: PollerDefinition)
    /// The poller is blocked; nil when it can work again.
    func note(obstacle: DeliveryFailure?, of poller: PollerDefinition)
    func noteSuccess(of poller: PollerDefinition)
    func noteRemoval(of poller: PollerDefinition)
    /// Nil unless the latest attempt has failed, perhaps before a restart.
    func lastFailure(of poller: PollerDefinition) -> DeliveryFailure?
}
