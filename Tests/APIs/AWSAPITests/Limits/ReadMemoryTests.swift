import Accounting
import EventModel
import History
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import Scheduler
import StorePorts
import Testing

/// Many reads of one account on a node that has memory for few.
@Suite struct ReadMemoryTests {
    private let scene = PipeScene().base
    private var ledger: MemoryLedger { scene.router.ledger.memory }
    private var account: AccountID { scene.api.accounts[0] }

    /// Begins 50 reads at once. Each reports whether it has the right result.
    private func expectOneAtATime(_ read: (@escaping (Bool) -> Void) -> Void) {
        ledger.limits[.reads] = 3 << 20
        var results: [Bool] = []
        for _ in 0..<50 {
            read { isRight in
                #expect((1 << 20...2 << 20).contains(ledger.bytes(for: .reads)))
                results.append(isRight)
            }
        }
        #expect(ledger.waitingCount == 49)
        var hasOtherRead = false
        ledger[scene.api.accounts[1]].reserveRead(0) { _ in hasOtherRead = true }
        #expect(hasOtherRead)
        scene.api.shard.advance(by: .seconds(1))
        #expect(results == Array(repeating: true, count: 50))
        #expect(ledger.bytes(for: .reads) == 0 && ledger.waitingCount == 0)
    }

    @Test func looksIntoAQueue() throws {
        scene.root("sqs:SendMessage", "'QueueUrl':'in','MessageBody':'x'")
        let queue = try #require(ARN(scene.arn("sqs", "in")).flatMap { QueueKey($0) })
        expectOneAtATime { done in
            scene.router.queues.look(into: queue, after: nil, limit: 9, bytes: 1 << 19) {
                done((try? $0.get().count) == 1)
            }
        }
    }

    @Test func listingsThatNeedSeveralReads() throws {
        let target = "'Target':{'Arn':'\(scene.arn("sqs", "in"))','RoleArn':'\(scene.role)'}"
        scene.root("scheduler:CreateScheduleGroup", "'Name':'last'")
        scene.root("scheduler:CreateSchedule", "'Name':'wanted','GroupName':'last',\(DenyScene.timing),\(target)")
        let region = try #require(ARN(scene.arn("sqs", "in"))).region
        expectOneAtATime { done in
            scene.router.schedules.list(.init(region: region, account: account), after: nil, limit: 100) {
                done((try? $0.get().schedules.contains { $0.address.name == "wanted" }) == true)
            }
        }
    }

    @Test func searchesOfTheHistory() {
        let port = MemoryHistory()
        let history = EventHistory(port, clock: scene.api.shard, memory: ledger)
        for number: UInt64 in 1...9 {
            history.note(DeliveryRef(event: 1, target: number), postponedUntil: .zero)
            history.flush()
        }
        ledger.limits[.searches] = 6 * (port.blocks[.troubles]?.first?.count ?? 0)
        var counts: [Int] = []
        for _ in 0..<5 {
            history.find(HistoryQuestion(sequences: [1]), in: .troubles, for: .account(account)) { facts, findings in
                #expect(findings.isCut)
                counts.append(facts.count)
            }
        }
        #expect(ledger.waitingCount == 4)
        scene.api.shard.advance(by: .seconds(1))
        #expect(counts == [3, 3, 3, 3, 3] && ledger.bytes(for: .searches) == 0)
    }
}
