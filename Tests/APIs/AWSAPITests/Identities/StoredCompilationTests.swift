import AWSWire
import Accounting
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Compiling stored data is charged and takes turns, and never changes a result.
@Suite struct StoredCompilationTests {
    private let api = APIScene()
    private var meter: WorkMeter { api.router.ledger[api.accounts[0]].work }

    /// Each takes about 600,000 steps.
    private func policy(_ number: Int, principal: String = #""Principal":"*","#, effect: String = "Allow") -> String {
        #"{"Version":"2012-10-17","Statement":{"Sid":"s\#(number)","Effect":"\#(effect)",\#(principal)"#
            + #""Action":"*","Resource":"*"\#(String(repeating: " ", count: 9_000))}}"#
    }

    /// Expects that a call compiles twelve policies, and no more than four of them in one turn.
    private func expectTurns(_ call: () -> APIScene.Answer) -> APIScene.Answer {
        let (meter, before) = (meter, meter.steps)
        api.shard.stopwatch.extraNanoseconds = { Int64(meter.steps - before) * 20 }
        let answer = call()
        #expect(meter.steps - before > 12 * 500_000)
        #expect(api.shard.turns.longTurns == 0)
        return answer
    }

    private func inspect(_ operation: String) -> APIScene.Answer {
        api.call(api.request("BusbarInspect.\(operation)", "{}", service: "inspect"))
    }

    private func iam(_ fields: String, policy: String? = nil) {
        let encoded = policy?.utf8.map { $0 == 0x20 ? "+" : "%" + String($0, radix: 16) }.joined()
        let answer = api.form("Version=2010-05-08&Action=\(fields)\(encoded ?? "")", service: "iam")
        #expect(answer.status == 200, "\(answer.text)")
    }

    /// Makes the further calls as a user of IAM.
    private func becomeUser(with policies: [String]) {
        iam("CreateUser&UserName=u")
        for (number, text) in policies.enumerated() {
            iam("PutUserPolicy&UserName=u&PolicyName=p\(number)&PolicyDocument=", policy: text)
        }
        let user = Caller.user("arn:aws:iam::\(api.accounts[0]):user/u", name: "u", of: api.accounts[0])
        api.front.keys["AKIAAAAAAAAAAAAAAAAA"] = APIScene.key(of: user)
    }

    @Test func aMissIsChargedAndLeavesTheBudgetAsItIs() {
        let account = api.accounts[0]
        let request = AccessRequest(
            subject: .principal(arn: "arn:aws:iam::\(account):root", account: account),
            action: "sqs:SendMessage",
            resource: PolicyResource(
                arn: "arn:aws:sqs:us-east-1:\(account):q",
                account: account,
                region: nil,
                policy: policy(0)
            ),
            origin: .node(in: "us-east-1")
        )
        let (cold, warm) = (meter.budget(limit: 10_000), meter.budget(limit: 10_000))
        for work in [cold, warm] { #expect(api.router.decider.decide(request, work: work) == .allowed) }
        #expect(cold.spent == warm.spent && warm.total == warm.spent && cold.total > 500_000)
        #expect(meter.steps == cold.total + warm.total && meter.exhaustions == 0)
    }

    @Test func aListOfColdQueuesIsComplete() {
        for number in 0..<12 {
            let text = JSONValue.string(policy(number)).text
            api.queues("CreateQueue", #"{"QueueName":"q\#(number)","Attributes":{"Policy":\#(text)}}"#)
        }
        becomeUser(with: [policy(0, principal: "")])
        let page = expectTurns { inspect("ListQueueSizes") }.body
        #expect(page["queues"]?.array?.count { $0.object?["messages"] == 0 } == 12 && page["cursor"] == nil)
    }

    @Test func aMapOfColdBusesIsComplete() {
        for number in 0..<12 {
            let text = JSONValue.string(policy(number)).text
            api.events("CreateEventBus", #"{"Name":"b\#(number)"}"#)
            api.events("PutPermission", #"{"EventBusName":"b\#(number)","Policy":\#(text)}"#)
        }
        let buses = expectTurns { inspect("GetMap") }.body["buses"]?.array
        #expect(buses?.count { $0.object?["policy"] != nil } == 12)
    }

    @Test(arguments: ["Allow", "Deny"]) func allPoliciesOfAColdUserApply(effect: String) {
        api.events("ListRules", "{}", as: "b")
        becomeUser(with: (0..<12).map { policy($0, principal: "", effect: $0 == 9 ? effect : "Allow") })
        let answer = expectTurns {
            // The account rests between its heavy turns.
            api.call(api.request("AWSEvents.ListRules", "{}", service: "events"), waiting: .seconds(1))
        }
        #expect(answer.code == (effect == "Deny" ? "AccessDeniedException" : nil) && answer.status != 0)
        let before = meter.steps
        #expect(api.events("ListRules", "{}").status == answer.status && meter.steps - before < 100_000)
    }

    @Test func removingARuleIsChargedByItsExpansion() {
        let choices = (0..<10).map { #"{"x\#($0)":[1]}"# }.joined(separator: ",")
        let pattern = JSONValue.string(#"{"a":{"$or":[\#(choices)]},"b":{"$or":[\#(choices)]}}"#).text
        api.events("PutRule", #"{"Name":"r","EventPattern":\#(pattern)}"#)
        let before = meter.steps
        #expect(api.events("DeleteRule", #"{"Name":"r"}"#).status == 200 && meter.steps - before > 300_000)
    }
}
