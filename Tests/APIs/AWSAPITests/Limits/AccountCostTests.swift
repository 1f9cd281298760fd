import AWSWire
import Accounting
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Background work is charged to its account, which takes turns with the others and sees what it costs.
@Suite struct AccountCostTests {
    private final class Reply: HTTPReply {
        var status: Int?
        var onCancel: (() -> Void)?

        func send(_ response: HTTPResponse) { status = response.status }
    }

    private let pipes = PipeScene()
    private var api: APIScene { pipes.base.api }

    /// The scene gives the second key to a user of the first account.
    init() { api.front.keys["AKIABBBBBBBBBBBBBBBB"] = APIScene.key(of: .root(of: api.accounts[1])) }

    private func begin(_ target: String, _ input: String, service: String, as account: Character) -> Reply {
        let reply = Reply()
        api.front.handle(api.request(target, input, service: service, as: account), reply)
        return reply
    }

    @Test func eightPipesWithCostlyFiltersDelayAnotherAccountByOneMessage() {
        let filters = (1...5).map { "{'Pattern':\(PipeScene.quoted("{'body':{'n':[{'numeric':['<',-\($0)]}]}}"))}" }
        for number in 0..<8 {
            pipes.base.root("sqs:CreateQueue", "'QueueName':'q\(number)'")
            pipes.create(
                "'Name':'p\(number)','Source':'\(pipes.base.arn("sqs", "q\(number)"))',"
                    + "'SourceParameters':{'FilterCriteria':{'Filters':[\(filters.joined(separator: ","))]}}"
            )
        }
        api.events("ListEventBuses", "{}", as: "b")
        let (ledger, body) = (api.router.ledger, #"{\"n\":[\#((0..<10_000).map(String.init).joined(separator: ","))]}"#)
        let (meter, before) = (ledger[api.accounts[0]].work, ledger[api.accounts[0]].work.steps)
        // A step takes so long here that these messages cost as much as ones of 1 MB.
        api.shard.stopwatch.extraNanoseconds = { Int64(meter.steps - before) * 100 }
        for number in 0..<8 {
            let input = #"{"QueueUrl":"q\#(number)","MessageBody":"\#(body)"}"#
            _ = begin("AmazonSQS.SendMessage", input, service: "sqs", as: "a")
        }
        var bursts: [Int] = []
        for _ in 0..<400 {
            let steps = meter.steps
            api.shard.advance(by: .milliseconds(1))
            guard meter.steps > steps else { continue }
            bursts.append(Int(meter.steps - steps))
            #expect(begin("AWSEvents.ListEventBuses", "{}", service: "events", as: "b").status == 200)
        }
        let message = meter.mostSteps
        #expect(message > 100_000 && bursts.count { $0 >= message * 9 / 10 } == 8, "\(message) \(bursts)")
        #expect(bursts.allSatisfy { $0 < message * 3 / 2 }, "\(message) \(bursts)")
        let costs = api.accounts.map { ledger.cost(of: $0).nanoseconds }
        #expect(costs[0] >= 8 * 90 * Int64(message) && costs[1] < costs[0] / 10)
    }

    @Test func aTenantSeesOnlyItsOwnCost() throws {
        pipes.create()
        api.shard.turns.run(for: .account(api.accounts[0]), as: "work") { api.shard.stopwatch.spend(milliseconds: 900) }
        api.shard.advance(by: .seconds(1))
        let usages = try "ab".map { account in
            let request = api.request("BusbarInspect.GetMap", "{}", service: "inspect", as: account)
            return try #require(api.call(request).body["usage"]?.object)
        }
        let times = usages.compactMap { $0["cpuMicroseconds"]?.integer }
        #expect(times[0] > 900_000 && times[1] < 100_000)
        let memory = usages.compactMap { $0["memoryBytes"]?.integer }
        let resources = api.router.ledger.memory[api.accounts[0]].bytes(for: .resources)
        #expect(memory[0] >= resources && memory[1] < resources, "\(memory) \(resources)")
    }
}
