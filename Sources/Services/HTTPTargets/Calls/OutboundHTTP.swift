import Authorization
import Delivery
import EventModel
import Router
import SansIO

/// What all outbound HTTP calls of a router share.
final class OutboundHTTP {
    /// Nil if the node makes no HTTP calls.
    let clients: TargetClients?
    /// Whether only what AWS retries is retried.
    let isStrict: Bool
    let networks: NetworkAccess
    /// Begins further deliveries of the target revision with this key at once.
    let refill: (UInt64) -> Void
    let watch: CallWatch = CallWatch()
    private var lastCaller: UInt64 = 0

    init(_ clients: TargetClients?, networks: NetworkAccess, isStrict: Bool, refill: @escaping (UInt64) -> Void) {
        self.refill = refill
        self.networks = networks
        self.clients = clients
        self.isStrict = isStrict
    }

    /// A new caller of an account for ``clients``.
    func newCaller(of account: AccountID) -> HTTPCaller {
        lastCaller += 1
        return HTTPCaller(account: account.number, number: lastCaller)
    }

    /// The client for a call of an account. The call gets what a refusal of its address must say.
    func client(for call: inout TargetCall, of account: AccountID) throws(DeliveryFailure) -> any HTTPClientPort {
        guard let clients else { throw .noClient }
        guard !call.isConfigured, networks.hasRules(for: account) else { return clients.client(for: call) }
        let permit: NetworkPermit = networks.permit(to: ChosenServer(call.request), for: account)
        if let refusal: DeliveryFailure = Self.refusal(of: call.request, under: permit) { throw refusal }
        call.limitText = permit.limitText
        return clients.permitted?.client(under: permit) ?? clients.client(for: call)
    }

    /// Why the limits of an account stop the requests to a URL, as far as that is known without resolving its host.
    func refusal(of url: String, for account: AccountID) -> DeliveryFailure? {
        guard networks.hasRules(for: account), let request = HTTPClientRequest(method: "POST", url: url) else {
            return nil
        }
        return Self.refusal(of: request, under: networks.permit(to: ChosenServer(request), for: account))
    }

    private static func refusal(of request: HTTPClientRequest, under permit: NetworkPermit) -> DeliveryFailure? {
        guard let text: String = permit.limitText, !permit.mayReach(request.host) else { return nil }
        return .permanent("INVALID_PARAMETER", "\(request.authority) \(text).")
    }
}
