import Cluster
import EventModel
import SansIO

/// What a relay with a valid certificate can do to the tunnels of others.
enum RelayLie: CaseIterable {
    /// Changes a bit.
    case alter
    /// Sends earlier bytes, of any tunnel and direction.
    case replay
    /// Passes nothing on.
    case swallow
    /// Ends tunnels at itself, or leads them to another cell.
    case misroute

    /// Starts to lie. `accounts` are the wrong destinations, and `onLie` counts.
    func begin(at node: TunnelNode, accounts: [AccountID], seed: UInt64, onLie: @escaping () -> Void = {}) {
        var generator = SeededGenerator(seed: seed)
        var earlier: [UInt8] = []
        node.relay.tamper = { bytes in
            guard !bytes.isEmpty, self == .swallow || generator.chance(0.3) else { return bytes }
            defer { earlier = bytes }
            onLie()
            switch self {
            case .swallow: return []
            case .replay: return earlier + bytes
            // Only new tunnels can be misrouted, so the open ones must break.
            case .alter, .misroute:
                var changed = bytes
                changed[generator.below(bytes.count)] ^= 1
                return changed
            }
        }
        if self == .misroute { node.misroute = { generator.pick(accounts) ?? $0 } }
    }

    static func end(at node: TunnelNode) {
        (node.relay.tamper, node.misroute) = (nil, nil)
    }
}

extension ForwardingWorkload {
    /// Makes a relay lie.
    public func fail(_ kind: FaultKind, lasting duration: Duration, by injector: FaultInjector) {
        guard kind == .lie, let relay = node(injector.generator.below(2))?.tunnels,
            let lie = injector.generator.pick(RelayLie.allCases)
        else { return }
        let accounts = (0...plan.cells).map(CellPlan.account)
        lie.begin(at: relay, accounts: accounts, seed: injector.generator.next()) { [weak self] in self?.lies += 1 }
        injector.activate(lasting: duration) { [weak relay] in relay.map(RelayLie.end) }
    }
}
