import Cluster
import Delivery
import EventModel
import PeerProtocol
import RetryControl
import Router
import SansIO

/// The names and settings in a world of cells.
///
/// The cells form a circle. Each has its own account. Another account, the wanderer, moves between some of the cells.
/// The last cell is an edge. If there are four or more cells, one of them may have two nodes, each with its own store.
struct CellPlan {
    /// One node of a cell.
    struct Site: Equatable {
        var cell: Int
        var node: Int
    }

    static let region = "us-east-1"
    let cells: Int
    let sites: [Site]
    /// The cells between which the wanderer moves.
    let hosts: [Int]
    /// Whether the last two cells are edges that dial only one of the first two each, and reach all others in tunnels.
    let hasTunnels: Bool
    /// How long receivers remember deliveries.
    static let window = Duration.seconds(300)
    /// The limit of a short queue for another cell.
    static let queueLimit = 40

    init(cells: Int, isGossiping: Bool = false, hasTunnels: Bool = false, using generator: inout SeededGenerator) {
        self.cells = cells
        self.hasTunnels = hasTunnels
        // Other cells learn only by gossip that an edge hosts another account.
        hosts = [0, 1] + (isGossiping ? [cells - 1] : [])
        let double = cells >= 4 && !hasTunnels && generator.chance(0.5) ? 2 : -1
        sites = (0..<cells).flatMap { cell in
            (0...(cell == double ? 1 : 0)).map { Site(cell: cell, node: $0) }
        }
    }

    var edge: Int { cells - 1 }

    /// The sites to which a cell has uplinks.
    func dialled(by cell: Int) -> [Int] {
        if hasTunnels { return cell >= max(2, edge - 1) ? [edge - cell] : [] }
        return cell == edge ? sites.indices.filter { sites[$0].cell != edge } : []
    }

    /// The account of a cell; the account after that of the last cell is the wanderer.
    static func account(_ index: Int) -> AccountID {
        guard let account = AccountID(number: 100_000_000_000 + UInt64(index)) else {
            preconditionFailure("cells have numbers of few digits")
        }
        return account
    }

    /// The number of the wanderer's account.
    var wanderer: Int { cells }

    /// The number of the cell that owns an account, or the wanderer's number.
    static func number(of account: AccountID) -> Int {
        Int(account.number - 100_000_000_000)
    }

    static func bus(_ index: Int, _ name: String = BusAddress.defaultName) -> BusAddress {
        BusAddress(region: region, account: account(index), name: name)
    }

    static func uri(_ site: Site) -> String {
        "spiffe://\(ForwardingWorkload.trustDomain)/cell/c\(site.cell)/node/n\(site.node)"
    }

    static func role(_ index: Int) -> String { "arn:aws:iam::\(account(index)):role/forwarder" }

    static func queueARN(_ index: Int, _ name: String) -> String {
        "arn:aws:sqs:\(region):\(account(index)):\(name)"
    }

    /// The identity in the certificate of a site.
    func names(_ site: Site, withWanderer: Bool) -> CertificateIdentity {
        let accounts = [site.cell] + (withWanderer ? [wanderer] : [])
        return CertificateIdentity(
            uris: [Self.uri(site)],
            dnsNames: accounts.map { "\(Self.account($0)).account.\(ForwardingWorkload.trustDomain)" }
        )
    }

    /// The settings of a cell's nodes. Of four cells, three have short queues for other cells, each with another
    /// overflow rule.
    func settings(_ cell: Int, hosting accounts: Set<AccountID>) -> ForwardingNode.Plan {
        var plan = ForwardingNode.Plan(hosting: accounts, trustDomain: ForwardingWorkload.trustDomain)
        plan.router.delivery.backoff = RetryBackoff(base: .seconds(1), cap: .seconds(10))
        plan.router.delivery.breaker = CircuitBreaker.Settings(openTimeCap: .seconds(10))
        plan.router.peers?.window.span = Self.window
        (plan.tellsAccounts, plan.relay.isEnabled) = (hasTunnels, hasTunnels && cell < 2)
        if let overflow = overflow(cell) {
            if let bytes = byteLimit(cell) {
                plan.router.peers?.queues.maximumBytes = bytes
            } else {
                plan.router.peers?.queues.maximumDeliveries = UInt64(Self.queueLimit)
            }
            plan.router.peers?.queues.overflow = overflow
        }
        return plan
    }

    /// What a cell's queues for other cells do when they are full; nil if they have no limit.
    func overflow(_ cell: Int) -> BacklogLimits.Overflow? {
        let kinds: [BacklogLimits.Overflow?] = [nil, .dropOldest, .refuseNew, .dropNewest]
        return kinds[cell % kinds.count]
    }

    /// The limit of a cell's queues in bytes, instead of a number of deliveries. It applies to the second of four or
    /// five cells. An event has about 250 bytes.
    func byteLimit(_ cell: Int) -> UInt64? { cell == 1 && (cells == 4 || cells == 5) ? 10_000 : nil }

    /// Whether a cell's rules have a dead-letter queue. Without one, the node must keep their letters.
    func hasLetters(_ cell: Int) -> Bool { cell % 3 != 1 }
}

/// The routes of the events.
enum Route: String, CaseIterable {
    /// A rule to the next cell, with the permissions of the account.
    case next
    /// A rule to the cell after the next one, which refuses the events at first.
    case stranger
    /// A rule with a role, to a bus of the next cell that accepts only this role.
    case role
    /// A rule without a role, to the same bus.
    case impostor
    /// A rule to the wanderer's bus.
    case wanderer
    /// A caller puts the event to a bus of the next cell.
    case direct
    /// A caller puts the event to a bus of the cell after the next one.
    case trespass

    /// The rules that forward events; the other routes are callers who put events to remote buses.
    static let rules: [Route] = [.next, .stranger, .role, .impostor, .wanderer]

    /// The bus of another account where a route of a cell ends.
    func destination(from cell: Int, in plan: CellPlan) -> BusAddress {
        switch self {
        case .next, .direct: CellPlan.bus((cell + 1) % plan.cells)
        case .stranger, .trespass: CellPlan.bus((cell + 2) % plan.cells)
        case .role, .impostor: CellPlan.bus((cell + 1) % plan.cells, "roles")
        case .wanderer: CellPlan.bus(plan.wanderer)
        }
    }

    /// The route whose policy statement applies: a rule and a caller of the same account share one.
    var statement: Route {
        switch self {
        case .direct: .next
        case .trespass: .stranger
        default: self
        }
    }
}
