import Router
import SansIO
import StorePorts

/// Asks the other members of a cell for what their histories have on events. Belongs to the shard.
///
/// Each member writes down only what happens while it is active, so the history of an event can be in several places.
package final class MemberHistories {
    /// A member as it is when a question comes.
    package struct Other {
        package var name: String
        package var address: PeerAddress
        /// Whether it has not answered for so long that nobody should wait for it.
        package var isAway = false

        package init(name: String, address: PeerAddress, isAway: Bool = false) {
            (self.name, self.address, self.isAway) = (name, address, isAway)
        }
    }

    package static let path = "/cell/v1/history"
    package static let scanPath: String = "/cell/v1/history-scan"
    /// How long a member may take. One that has just handed over begins anew, which takes a moment.
    package static let patience = Duration.seconds(2)
    private static let pause = Duration.milliseconds(200)
    /// How long a member that did not answer is not asked again. One question of a user becomes several here.
    private static let rest = Duration.seconds(2)

    /// Decrypts the blocks of a response. Standbys have no key.
    package var decrypt: (HistoryFindings, @escaping (HistoryFindings) -> Void) -> Void = { $1($0) }
    package var decryptPage: (HistoryPage, _ bytes: Int, @escaping (HistoryPage) -> Void) -> Void = { $2($0) }
    /// The number of this member in scans.
    package let node: UInt32
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private let others: () -> [Other]
    /// Until when members are not asked, as the uptime in milliseconds.
    private var resting: [String: Int64] = [:]

    package init(of name: String, links: any PeerLinkPort, clock: any ClockPort, others: @escaping () -> [Other]) {
        node = Self.node(named: name)
        self.links = links
        self.clock = clock
        self.others = others
    }

    private var now: Int64 { clock.uptime.milliseconds }

    /// Every member computes the same number, so the cursor of a list outlasts a failover.
    private static func node(named name: String) -> UInt32 {
        UInt32(truncatingIfNeeded: HistoryKey.fingerprint(name))
    }

    /// Merges the blocks of the other members with those of this one.
    package func complete(_ own: HistoryPage, _ scan: HistoryScan, completion: @escaping (HistoryPage) -> Void) {
        let others: [Other] = others()
        guard !others.isEmpty else { return completion(own) }
        var pages: [HistoryPage] = [own] + others.map { _ in HistoryPage() }
        var pending: Int = others.count
        for (index, other) in others.enumerated() {
            read(scan, of: other) { page in
                pages[index + 1] = page
                pending -= 1
                if pending == 0 { completion(HistoryPage(merging: pages)) }
            }
        }
    }

    private func read(_ scan: HistoryScan, of other: Other, completion: @escaping (HistoryPage) -> Void) {
        let node: UInt32 = Self.node(named: other.name)
        let question = Question<HistoryPage>(path: Self.scanPath, body: MemberHistoryScan(scan, of: node).encoded) {
            $0.status == 200 ? HistoryPage(decoding: $0.body, of: node) : nil
        }
        ask(other, question, until: now + Self.patience.milliseconds) { [decryptPage] answer in
            if let answer { return decryptPage(answer, scan.bytes, completion) }
            var page = HistoryPage()
            page.reach.missing = [other.name]
            completion(page)
        }
    }

    /// Adds what the other members have to what this one has found.
    package func complete(
        _ own: HistoryFindings,
        _ question: MemberHistoryQuestion,
        completion: @escaping (HistoryFindings) -> Void
    ) {
        let others = others()
        guard !others.isEmpty else { return completion(own) }
        var (findings, missing) = (own, others.count)
        let search = Question<HistoryFindings>(path: Self.path, body: question.encoded) {
            $0.status == 200 ? HistoryFindings(decoding: $0.body) : nil
        }
        for other in others {
            let take: (HistoryFindings?) -> Void = { answer in
                if let answer { findings.add(answer) } else { findings.missing.append(other.name) }
                missing -= 1
                guard missing == 0 else { return }
                findings.blocks = HistoryKey.inOrder(findings.blocks)
                findings.missing.sort()
                completion(findings)
            }
            ask(other, search, until: now + Self.patience.milliseconds) { [decrypt] answer in
                if let answer { decrypt(answer, take) } else { take(nil) }
            }
        }
    }

    private struct Question<Answer> {
        let path: String
        let body: [UInt8]
        /// Nil if the member is to be asked again.
        let read: (PeerReply) -> Answer?
    }

    private func ask<Answer>(
        _ other: Other,
        _ question: Question<Answer>,
        until limit: Int64,
        completion: @escaping (Answer?) -> Void
    ) {
        let left = limit - now
        guard !other.isAway, left > 0, resting[other.name].map({ $0 <= now }) ?? true else {
            if left <= 0 { resting[other.name] = now + Self.rest.milliseconds }
            return completion(nil)
        }
        links.exchange(
            question.body,
            path: question.path,
            with: other.address,
            timeout: .milliseconds(left)
        ) { [weak self] result in
            guard let self else { return completion(nil) }
            if case .success(let reply) = result, let answer = question.read(reply) {
                resting[other.name] = nil
                return completion(answer)
            }
            _ = clock.schedule(after: Self.pause, for: .node) { [weak self] in
                guard let self else { return completion(nil) }
                ask(other, question, until: limit, completion: completion)
            }
        }
    }
}

/// What a member asks the histories of the others: the part (one byte) and the keys (4 bytes each).
package struct MemberHistoryQuestion: Sendable, Equatable {
    package var keys: Set<UInt32>
    package var part: HistoryPart
    private static let mostKeys = 100_000

    package init(_ keys: Set<UInt32>, in part: HistoryPart) {
        (self.keys, self.part) = (keys, part)
    }

    var encoded: [UInt8] {
        var bytes = [UInt8(part.rawValue)]
        for key in keys.sorted() { bytes.appendInteger(key) }
        return bytes
    }

    /// Nil for bytes that are no question.
    package init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let part = reader.byte().flatMap({ HistoryPart(rawValue: Int($0)) }), reader.remaining % 4 == 0,
            reader.remaining / 4 <= Self.mostKeys
        else { return nil }
        self.part = part
        keys = []
        while let key = reader.integer(UInt32.self) { keys.insert(key) }
    }
}

/// The answer of a member: whether it is cut (1) and whether older facts were removed (2) in one byte, the damaged blocks (4 bytes), the time of the oldest facts (8 bytes), and the
/// blocks, each after its length (4 bytes).
extension HistoryFindings {
    /// The most bytes of blocks in an answer.
    static let mostAnswered = 8 << 20

    /// The newest blocks that have room in an answer.
    package var encoded: [UInt8] {
        var (first, size) = (blocks.endIndex, 0)
        while first > 0, size + blocks[first - 1].count <= Self.mostAnswered {
            first -= 1
            size += blocks[first].count
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(size + 4 * blocks.count + 16)
        bytes.append((isCut || first > 0 ? 1 : 0) | (isTrimmed ? 2 : 0))
        bytes.appendInteger(UInt32(clamping: damaged))
        bytes.appendInteger(since ?? .max)
        for block in blocks[first...] {
            bytes.appendInteger(UInt32(block.count))
            bytes.append(contentsOf: block)
        }
        return bytes
    }

    /// Nil for bytes that are no answer.
    init?(decoding bytes: [UInt8]) {
        self.init()
        var reader = ByteReader(bytes)
        guard let flags = reader.byte(), let damaged = reader.integer(UInt32.self),
            let since = reader.integer(Int64.self)
        else { return nil }
        (isCut, isTrimmed) = (flags & 1 != 0, flags & 2 != 0)
        (self.damaged, self.since) = (Int(damaged), since == .max ? nil : since)
        while reader.remaining > 0 {
            guard let count = reader.integer(UInt32.self), let range = reader.range(Int(count)) else { return nil }
            blocks.append(Array(bytes[range]))
        }
    }

    /// Adds what another member has found.
    fileprivate mutating func add(_ other: HistoryFindings) {
        blocks += other.blocks
        damaged += other.damaged
        isCut = isCut || other.isCut
        addReach(of: other)
    }
}
