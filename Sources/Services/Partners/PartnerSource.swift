import EventModel
import SansIO
import ServiceKit
import StorePorts

/// What a partner wants one customer to have under the name of a source.
struct Offer: Equatable {
    enum Phase: String {
        /// The customer's cell may not know of it yet.
        case made
        /// The customer's cell has stored it. If that cell has no record later, the source has ended.
        case confirmed
        /// Deleted, which the customer's cell may not know yet.
        case withdrawn
    }

    var customer: AccountID
    /// Orders the offers of one name to one customer. It begins as the time of creation, and is raised if the customer has a
    /// higher one.
    var generation: Int
    /// When it was made, or withdrawn.
    var time: Timestamp
    var phase: Phase = .made

    func withdrawn(at now: Timestamp) -> Offer {
        Offer(customer: customer, generation: generation, time: now, phase: .withdrawn)
    }

    /// The offer after an attempt to send it; nil if nothing is left to do.
    func after(_ result: Result<OfferResponse, PartnerError>, now: Timestamp) -> Offer? {
        var next = self
        switch result {
        case .success(.superseded(let generation)):
            next.generation = generation + 1
            if phase == .confirmed { next.phase = .made }
        case .success(.ended): return nil
        case .success(.current):
            if phase == .made { next.phase = .confirmed }
        case .failure(let error):
            guard now >= time + SourceState.lifetime else { break }
            switch (phase, error) {
            case (.made, _): return withdrawn(at: now)
            case (.withdrawn, .noRoute), (.withdrawn, .refused): return nil
            default: break
            }
        }
        return next
    }
}

extension Offer {
    init?(_ value: JSONValue) {
        guard let object = value.object, let customer = object.account("customer"),
            let generation = object.natural("generation"), let time = object.time("time"),
            let phase = object["phase"]?.string.flatMap(Phase.init)
        else { return nil }
        self.init(customer: customer, generation: generation, time: time, phase: phase)
    }

    var json: JSONValue {
        .object([
            "customer": .string(customer.description), "generation": .integer(generation),
            "time": .integer(time.milliseconds), "phase": .string(phase.rawValue),
        ])
    }
}

/// The partner's record of a name. It keeps withdrawals until their customers have them, so the name is free again at once.
struct PartnerSource {
    /// One for each customer. All but at most one are withdrawn.
    var offers: [Offer] = []

    static let maximumOffers: Int = 16

    var current: Offer? { offers.first { $0.phase != .withdrawn } }
}

extension PartnerSource: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("partner-source")
    static let restoration: Restoration = .staysLatestIfPresent
    static let pluralName: String = "partner event sources"

    init?(_ object: JSONObject) {
        guard let offers = object.list("offers", { Offer($0) }), offers.count <= Self.maximumOffers else { return nil }
        self.init(offers: offers)
    }

    var object: JSONObject { ["offers": .array(offers.map(\.json))] }
}
