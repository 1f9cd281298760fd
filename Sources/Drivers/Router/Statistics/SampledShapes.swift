import EventModel
import EventShapes
import SansIO

/// The types of events that the classic buses have had since the process started, with the shapes of some events of each.
///
/// It keeps keys and no values. Every event is counted, but few are parsed. All times are those of the steady clock.
package final class SampledShapes {
    /// The events of one source and detail type on one bus.
    package final class Kind {
        package let name: EventKind
        package fileprivate(set) var lastSeen: Timestamp
        /// Whether an event was too large to be a sample.
        package fileprivate(set) var hasLargeEvents: Bool = false
        /// The events of the present hour and of the one before.
        fileprivate var counts: (earlier: (since: Timestamp, events: Int), later: (since: Timestamp, events: Int))
        /// The earlier samples are forgotten when the later ones are complete, and so are fields that have gone.
        fileprivate var earlier: EventShape = EventShape(keepsExamples: false)
        fileprivate var later: EventShape = EventShape(keepsExamples: false)
        fileprivate var samples: Int = 0
        fileprivate var skipped: Int = 0
        fileprivate var sampledAt: Timestamp

        fileprivate init(_ name: EventKind, at now: Timestamp) {
            (self.name, lastSeen, sampledAt, counts) = (name, now, now, ((now, 0), (now, 0)))
        }

        package var shape: EventShape { earlier.merging(later) }
        /// How many events there were since a time.
        package var recent: (events: Int, since: Timestamp) {
            (counts.earlier.events + counts.later.events, counts.earlier.since)
        }
        fileprivate var size: Int { SampledShapes.sizeOfKind + earlier.fieldCount + later.fieldCount }
    }

    private final class BusKinds {
        let address: BusAddress
        /// Tells the bus from an earlier one with its name.
        let created: Timestamp?
        /// By the fingerprint of source and detail type.
        var kinds: [UInt64: Kind] = [:]
        var isPartial: Bool = false

        init(_ address: BusAddress, created: Timestamp?) { (self.address, self.created) = (address, created) }
    }

    private final class Account {
        var buses: [BusAddress: BusKinds] = [:]
        var size: Int = 0
        var sweptAt: Timestamp = .zero
    }

    package static let maximumKinds: Int = 200
    package static let largestSample: Int = 64 << 10
    /// After its first samples, a kind has one for so many events, and one after each `sampleInterval`.
    package static let eventsPerSample: Int = 512
    package static let firstSamples: Int = 20
    package static let sampleInterval: Duration = .seconds(60)
    private static let samplesPerGeneration: Int = 100
    /// Sizes count fields, each of which takes about 200 bytes.
    private static let sizeOfKind: Int = 10
    private static let sizeOfAccount: Int = 10_000
    private static let sizeOfNode: Int = 50_000
    /// A kind that was silent for this long gives way to others.
    private static let patience: Duration = .seconds(86_400)

    private let catalog: Catalog
    private var accounts: [AccountID: Account] = [:]
    private var size: Int = 0
    private var latest: BusKinds?
    private var evictedAt: Timestamp = .zero

    init(catalog: Catalog) { self.catalog = catalog }

    /// The kinds of a bus, in no order, and whether others had no room.
    package func kinds(of bus: BusAddress) -> (kinds: [Kind], isPartial: Bool) {
        guard let known = accounts[bus.account]?.buses[bus], isCurrent(known) else { return ([], false) }
        return (Array(known.kinds.values), known.isPartial)
    }

    /// Counts an event that a bus takes.
    func note(_ event: ArrivingEvent, on address: BusAddress, at now: Timestamp) {
        let key: UInt64 = KindKey.of(event)
        if latest?.address != address { latest = accounts[address.account]?.buses[address] }
        guard let kind = latest?.kinds[key], kind.samples >= Self.firstSamples, kind.skipped < Self.eventsPerSample,
            now - kind.sampledAt < Self.sampleInterval,
            // The bus may have been deleted and created again. Asking for each event would double the cost.
            now.milliseconds / 1_000 == kind.lastSeen.milliseconds / 1_000 || latest.map(isCurrent) == true
        else { return sample(event, key: key, on: address, at: now) }
        kind.skipped += 1
        kind.counts.later.events += 1
        kind.lastSeen = now
    }

    @inline(never)
    private func sample(_ event: ArrivingEvent, key: UInt64, on address: BusAddress, at now: Timestamp) {
        let account: Account = accounts[address.account] ?? Account()
        accounts[address.account] = account
        if let known = latest, !isCurrent(known) { remove(known, of: account) }
        if latest?.kinds[key] == nil { makeRoom(for: account, at: now) }
        let bus: BusKinds = latest ?? BusKinds(address, created: catalog.state.bus(address)?.created)
        (account.buses[address], latest) = (bus, bus)
        guard let kind = bus.kinds[key] ?? add(event, key: key, to: bus, of: account, at: now) else {
            return bus.isPartial = true
        }
        if now - kind.counts.later.since >= .seconds(3_600) { kind.counts = (kind.counts.later, (now, 0)) }
        kind.counts.later.events += 1
        (kind.lastSeen, kind.sampledAt, kind.skipped, kind.samples) = (now, now, 0, kind.samples + 1)
        guard event.bytes.count - event.start <= Self.largestSample else { return kind.hasLargeEvents = true }
        // Only matching reads an event of another cell, and only as far as the rules need.
        guard
            case .success(let value) = Result(catching: { try JSONValue(parsing: Array(event.bytes[event.start...])) })
        else { return }
        let former: Int = kind.size
        if kind.later.events >= Self.samplesPerGeneration {
            (kind.earlier, kind.later) = (kind.later, EventShape(keepsExamples: false))
        }
        kind.later.add(value, at: now, room: room(of: account) + former - kind.size)
        resize(account, by: kind.size - former)
    }

    private func add(_ event: ArrivingEvent, key: UInt64, to bus: BusKinds, of account: Account, at now: Timestamp)
        -> Kind?
    {
        guard bus.kinds.count < Self.maximumKinds, room(of: account) > Self.sizeOfKind else { return nil }
        let name: EventKind = EnvelopeRewriting.kind(event.bytes, from: event.start)
        guard name.source.utf8.count + name.detailType.utf8.count <= 1_024 else { return nil }
        let kind: Kind = Kind(name, at: now)
        bus.kinds[key] = kind
        resize(account, by: kind.size)
        return kind
    }

    private func room(of account: Account) -> Int {
        max(0, min(Self.sizeOfAccount - account.size, Self.sizeOfNode - size))
    }

    private func resize(_ account: Account, by change: Int) {
        account.size += change
        size += change
        assert(account.size >= 0 && size >= account.size, "each size is removed once")
    }

    private func isCurrent(_ bus: BusKinds) -> Bool { bus.created == catalog.state.bus(bus.address)?.created }

    private func remove(_ bus: BusKinds, of account: Account) {
        account.buses[bus.address] = nil
        resize(account, by: -bus.kinds.values.reduce(0) { $0 + $1.size })
        if latest === bus { latest = nil }
    }

    /// Drops the account's deleted buses, and its silent kinds if it needs their room. A full node drops its largest account.
    private func makeRoom(for account: Account, at now: Timestamp) {
        guard now - account.sweptAt >= Self.sampleInterval else { return }
        account.sweptAt = now
        for bus in account.buses.values where !isCurrent(bus) { remove(bus, of: account) }
        let isShort: Bool = room(of: account) < EventShape.maximumFields
        for bus in account.buses.values where isShort || bus.kinds.count >= Self.maximumKinds {
            for (key, kind) in bus.kinds where now - kind.lastSeen >= Self.patience {
                bus.kinds[key] = nil
                resize(account, by: -kind.size)
            }
        }
        guard Self.sizeOfNode - size < EventShape.maximumFields, now - evictedAt >= .seconds(1)
        else { return }
        evictedAt = now
        guard let largest = accounts.max(by: { ($0.value.size, $0.key) < ($1.value.size, $1.key) }),
            largest.value.size > 2 * (account.size + EventShape.maximumFields)
        else { return }
        forget(largest.key)
    }

    func forget(_ owner: AccountID) {
        guard let account = accounts.removeValue(forKey: owner) else { return }
        for bus in account.buses.values { remove(bus, of: account) }
    }
}

/// The fingerprint of the source and the detail type of an event.
private enum KindKey {
    /// Where the ID ends in an envelope that Busbar has written.
    private static let endOfID: Int = 57

    static func of(_ event: ArrivingEvent) -> UInt64 {
        if let key = event.bytes.withUnsafeBufferPointer({ ofUsualEnvelope($0, from: event.start) }) { return key }
        var (key, found): (UInt64, Int) = (0, 0)
        EnvelopeMember.visitTexts(of: event.bytes, from: event.start) { member, value in
            guard member == .source || member == .detailType else { return true }
            key ^= event.bytes[value.range].reduce(seed(member), mix)
            found += 1
            return found < 2
        }
        return key
    }

    /// The same without the JSON reader; nil if the members have another order, or escapes.
    private static func ofUsualEnvelope(_ bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> UInt64? {
        var index: Int = start + endOfID
        guard let type = hash(.detailType, behind: "\",\"detail-type\":\"", in: bytes, at: &index),
            let source = hash(.source, behind: "\",\"source\":\"", in: bytes, at: &index)
        else { return nil }
        return type ^ source
    }

    private static func hash(
        _ member: EnvelopeMember,
        behind opening: StaticString,
        in bytes: UnsafeBufferPointer<UInt8>,
        at index: inout Int
    ) -> UInt64? {
        let length: Int = opening.utf8CodeUnitCount
        guard index + length < bytes.count else { return nil }
        for offset in 0..<length where bytes[index + offset] != opening.utf8Start[offset] { return nil }
        index += length
        var value: UInt64 = seed(member)
        while index < bytes.count, bytes[index] != UInt8(ascii: "\\") {
            if bytes[index] == UInt8(ascii: "\"") { return value }
            value = mix(value, bytes[index])
            index += 1
        }
        return nil
    }

    private static func seed(_ member: EnvelopeMember) -> UInt64 {
        0xCBF2_9CE4_8422_2325 ^ UInt64(member.rawValue) << 32
    }

    private static func mix(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
}
