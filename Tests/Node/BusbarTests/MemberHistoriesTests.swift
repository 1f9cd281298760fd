import Consensus
import MemoryPorts
import SansIO
import StorePorts
import Testing

@testable import AdminAPI
@testable import Replication

/// What a member of a cell learns from the histories of the others.
@Suite struct MemberHistoriesTests {
    private let shard = VirtualShard()
    private let links: CellLinks
    private let histories: MemberHistories

    init() {
        links = CellLinks(shard)
        let address = PeerAddress(endpoint: NodeEndpoint(host: "west-2", port: 1), uri: "west-2")
        histories = MemberHistories(of: "west-1", links: links, clock: shard) {
            [.init(name: "west-2", address: address)]
        }
    }

    /// A block that was written at a time, with one more byte.
    private func block(_ time: Int64, _ byte: UInt8) -> [UInt8] {
        withUnsafeBytes(of: time.littleEndian) { Array($0) } + [byte]
    }

    private func findings(_ blocks: [[UInt8]], since: Int64?) -> HistoryFindings {
        var findings = HistoryFindings()
        (findings.blocks, findings.since) = (blocks, since)
        return findings
    }

    private func complete(_ own: HistoryFindings) throws -> HistoryFindings {
        var result: HistoryFindings?
        histories.complete(own, MemberHistoryQuestion([7], in: .events)) { result = $0 }
        shard.advance(by: .seconds(3))
        return try #require(result)
    }

    private func reply(_ body: [UInt8], status: Int = 200) -> PeerReply {
        PeerReply(status: status, body: body, identity: CertificateIdentity(uris: [], dnsNames: []))
    }

    @Test func recordsOfAllMembersAreInTheOrderOfTheirTimes() throws {
        let (first, second, third) = (block(1, 0), block(2, 0), block(3, 0))
        links.answers = [reply(findings([first, third], since: 1).encoded)]
        let all = try complete(findings([second], since: 2))
        #expect(all.blocks == [first, second, third])
        #expect(all.since == 1)
        #expect(all.missing.isEmpty)
    }

    /// One member has removed what it wrote between its first and its last time as the active one.
    @Test func theHistoryReachesBackToWhereNothingIsMissing() throws {
        var trimmed = findings([block(5, 0)], since: 5)
        trimmed.isTrimmed = true
        links.answers = [reply(trimmed.encoded)]
        #expect(try complete(findings([block(1, 0)], since: 1)).since == 5)
        links.answers = [reply(findings([block(7, 0)], since: 7).encoded)]
        #expect(try complete(trimmed).since == 5)
    }

    /// Nobody waits for the former active member after it has failed.
    @Test func aMemberThatNeverAnsweredIsSilentSinceTheTakeover() {
        var status = CellStatus(node: "west-1", role: .active(term: 2))
        let member = CellMember(id: 2, name: "west-2", endpoint: NodeEndpoint(host: "west-2", port: 1))
        let other = CellStatus.MemberStatus(member: member, isActive: false)
        #expect(status.silence(of: other, now: 9_000) == nil)
        status.activeSince = 4_000
        #expect(status.silence(of: other, now: 9_000) == .seconds(5))
    }

    /// As a member does that has just handed over.
    @Test func aMemberThatBeginsAnewIsAskedAgain() throws {
        links.errors = [PeerLinkError(.refused, "nobody listens")]
        links.answers = [reply([], status: 503), reply(findings([block(1, 0)], since: 1).encoded)]
        let all = try complete(findings([], since: nil))
        #expect(all.blocks.count == 1 && all.missing.isEmpty)
    }

    @Test func aMemberThatDoesNotAnswerIsMissing() throws {
        links.errors = Array(repeating: PeerLinkError(.refused, "nobody listens"), count: 100)
        #expect(try complete(findings([block(1, 0)], since: 1)).missing == ["west-2"])
    }

    @Test func aLongAnswerHasTheNewestBlocks() throws {
        let blocks = (0..<40).map { block($0, 0) + [UInt8](repeating: 0, count: 256 << 10) }
        let answer = try #require(HistoryFindings(decoding: findings(blocks, since: 0).encoded))
        #expect(answer.isCut && answer.blocks.count < 40 && answer.blocks.last == blocks.last)
    }

    private func page(_ times: [Int64], hasMore: Bool = false) -> HistoryPage {
        var page = HistoryPage()
        page.blocks = times.map { HistoryPage.Block(node: histories.node, place: UInt64($0), time: $0, bytes: [1]) }
        page.hasMore = hasMore
        return page
    }

    private func complete(_ own: HistoryPage) throws -> HistoryPage {
        var result: HistoryPage?
        histories.complete(own, HistoryScan(.events, bytes: 1)) { result = $0 }
        shard.advance(by: .seconds(3))
        return try #require(result)
    }

    @Test func aScanEndsWhereAMemberHasUnreadBlocks() throws {
        links.answers = [reply(page([8, 5], hasMore: true).encoded), reply(page([8, 5]).encoded)]
        let part = try complete(page([9, 6, 2]))
        #expect(part.blocks.map(\.time) == [9, 8, 6, 5] && part.hasMore)
        #expect(part.blocks[1].node != histories.node && part.ends[part.blocks[1].node] == 9)
        let all = try complete(page([9, 6, 2]))
        #expect(all.blocks.map(\.time) == [9, 8, 6, 5, 2] && !all.hasMore)
    }

    @Test func aMemberThatCannotScanIsNamed() throws {
        links.errors = Array(repeating: PeerLinkError(.refused, "nobody listens"), count: 100)
        #expect(try complete(page([1])).reach.missing == ["west-2"])
    }

    @Test func bytesThatAreNoScanAreRefused() {
        var scan = HistoryScan(.troubles, bytes: 5)
        scan.keys = [1, 2]
        let question = MemberHistoryScan(scan, of: 3)
        #expect(MemberHistoryScan(decoding: question.encoded) == question)
        #expect(MemberHistoryScan(decoding: question.encoded.dropLast()) == nil)
        #expect(HistoryPage(decoding: page([1]).encoded.dropLast(), of: 3) == nil)
        #expect(HistoryPage(decoding: page([], hasMore: true).encoded, of: 3) == nil)
    }

    @Test func bytesThatAreNoMessageAreRefused() {
        let question = MemberHistoryQuestion([1, 2], in: .troubles)
        #expect(MemberHistoryQuestion(decoding: question.encoded) == question)
        #expect(MemberHistoryQuestion(decoding: [9, 0, 0, 0, 1]) == nil)
        #expect(MemberHistoryQuestion(decoding: question.encoded.dropLast()) == nil)
        #expect(HistoryFindings(decoding: findings([block(1, 0)], since: 1).encoded.dropLast()) == nil)
    }
}
