import Certificates
import SansIO
import Simulation

/// What a process accepts connections with.
protocol Listening: AnyObject {
    var clock: RoleClock { get }
    var trust: ModelTrustStore { get }

    func listens(on port: UInt16) -> Bool
    func handle(_ request: HTTPRequest, on port: UInt16, _ reply: any HTTPReply)
}

/// The addresses and DNS names of machines, and the rules by which two processes get a connection.
final class HostNetwork {
    let world: World
    /// The address for each DNS name.
    var names: [String: String] = [:]
    /// The probability that a connection breaks after a request has arrived.
    var responseLoss: Double = 0
    var generator: SeededGenerator
    /// The requests that wait for a response, by number.
    var exchanges: [Int: Exchange] = [:]
    var exchangeCount: Int = 0

    static let peerPort: UInt16 = 7401
    /// Its listener asks for no certificate.
    static let enrollmentPort: UInt16 = 7410

    init(_ world: World) {
        self.world = world
        generator = world.generator(for: "links")
    }

    func machine(at host: String) -> Machine? {
        world.network.machine(at: NodeEndpoint(host: names[host] ?? host, port: Self.peerPort))
    }

    func hasRoute(_ one: Machine, _ other: Machine) -> Bool {
        one === other
            || !(world.network.isBlocked(from: one, to: other) || world.network.isBlocked(from: other, to: one))
    }

    /// Why a process refuses the certificate or the incarnation of another one; nil if it accepts them.
    func refusal(of peer: ModelTrustStore, by judge: ModelTrustStore, at now: Timestamp, isInquiry: Bool = false)
        -> String?
    {
        do { try judge.verify(peer.ownChain, now: now) } catch { return error.description }
        guard !isInquiry, judge.isSuperseded(peer.ownChain[0], stating: peer.incarnations.own) else { return nil }
        return "\(peer.ownChain[0].subject) is superseded"
    }

    /// Why two processes get no connection with mutual TLS now; nil if they do.
    func obstacle(between one: any Listening, and other: any Listening) -> String? {
        guard one.clock.isActive, other.clock.isActive else { return "a process is down" }
        guard hasRoute(one.clock.machine, other.clock.machine) else { return "no route" }
        return refusal(of: one.trust, by: other.trust, at: other.clock.now)
            ?? refusal(of: other.trust, by: one.trust, at: one.clock.now)
    }

    /// Breaks the connections to a machine whose process has ended, or whose address has changed.
    func breakConnections(to machine: Machine) {
        for number in exchanges.keys.sorted() {
            guard let exchange = exchanges[number], exchange.server === machine else { continue }
            exchange.breakDown()
        }
    }
}
