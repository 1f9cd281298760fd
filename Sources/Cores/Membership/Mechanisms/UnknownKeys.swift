import SansIO

/// A place from which datagrams come that no key of this node's ring can decrypt.
public struct UnknownKeySource: Equatable, Sendable {
    /// The source address of the datagrams, which may be forged.
    public var endpoint: NodeEndpoint
    /// The number of the key that they name.
    public var key: UInt32
    /// How many there were.
    public var datagrams = 1
    /// The protocol time of the last one.
    var last: Int64
}

/// The latest places of this kind. Random bytes name another key in each datagram, so only a repeated key counts.
struct UnknownKeys: Sendable {
    private(set) var sources: [UnknownKeySource] = []
    var alarms = Allowance()
    /// The datagrams after which a place counts.
    private static let enough = 3
    /// How long a place is remembered, in milliseconds. A node that is held dead still pings, every ten seconds at least.
    private static let memory: Int64 = 60_000
    private static let limit = 16

    /// Notes a datagram; true if its place begins to count.
    mutating func note(_ key: UInt32, from endpoint: NodeEndpoint, now: Int64) -> Bool {
        sources.removeAll { now - $0.last > Self.memory }
        guard let place = sources.firstIndex(where: { $0.endpoint == endpoint && $0.key == key }) else {
            if sources.count >= Self.limit, let rarest = sources.indices.min(by: { rank($0) < rank($1) }) {
                sources.remove(at: rarest)
            }
            sources.append(UnknownKeySource(endpoint: endpoint, key: key, last: now))
            return false
        }
        sources[place].datagrams += 1
        sources[place].last = now
        return sources[place].datagrams == Self.enough
    }

    private func rank(_ place: Int) -> (Int, Int64) { (sources[place].datagrams, sources[place].last) }

    /// The places that count now.
    func current(now: Int64) -> [UnknownKeySource] {
        sources.filter { $0.datagrams >= Self.enough && now - $0.last <= Self.memory }
    }
}
