import EventModel
import RuleCatalog

/// A way into a bus that no bus policy governs, such as a partner event source, as `busbar map` shows it.
package struct OutsideSource: Equatable {
    /// Also the sender of its events in the history.
    package var arn: String
    /// One word, such as `partner`.
    package var kind: String
    /// The bus, which need not exist.
    package var bus: BusAddress
    /// Whether its events reach the bus now.
    package var isOpen: Bool
    /// Lines for a person.
    package var details: [String]

    package init(arn: String, kind: String, bus: BusAddress, isOpen: Bool, details: [String]) {
        self.arn = arn
        self.kind = kind
        self.bus = bus
        self.isOpen = isOpen
        self.details = details
    }
}

/// A durable service that brings events from outside. The map asks each one that conforms.
package protocol OutsideSourceProvider {
    func outsideSources(of account: AccountID) -> [OutsideSource]
}
