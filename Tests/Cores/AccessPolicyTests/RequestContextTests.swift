import SansIO
import Testing

@testable import AccessPolicy

@Suite struct RequestContextTests {
    @Test(arguments: [false, true])
    func duplicatesAreFoundInLinearSteps(hasDistinctKeys: Bool) {
        var context = RequestContext()
        let count = 20_000
        for number in Array(0..<count) + Array(0..<count) {
            if hasDistinctKeys {
                context.add(.requestTag("\(number)"), "v")
            } else {
                context.add(.tagKeys, "\(number)")
            }
        }
        #expect(context.entries.count == count)
        #expect(context.comparisons < 10 * count)
        #expect(context.values(of: .tagKeys) == (hasDistinctKeys ? [] : (0..<count).map { "\($0)" }))
    }

    @Test func aSmallContextHasNoTable() {
        var context = RequestContext()
        for number in 0..<32 { context.add(.tagKeys, "\(number)") }
        #expect(context.slots.capacity == 0)
    }

    @Test func aLargeContextStaysASetAfterRemovals() {
        var context = RequestContext()
        let values = (0..<100).map { "\($0)" }
        for _ in 0..<2 {
            for key in [ConditionKey.source, .tagKeys] { for value in values { context.add(key, value) } }
            context.remove(.source)
            for key in [ConditionKey.tagKeys, .source] { for value in values { context.add(key, value) } }
            #expect(context.values(of: .tagKeys) == values && context.values(of: .source) == values)
            context.removeAll()
        }
    }

    /// Each condition and each variable scans all entries, even if the request lacks its key.
    @Test(arguments: [false, true])
    func lookupsCountTowardTheWorkLimit(inVariables: Bool) throws {
        let keys = (1_000..<2_000).map { "aws:RequestTag/x\($0)" }
        let tests =
            inVariables
            ? #""aws:Referer":"\#(keys.map { "${\($0)}" }.joined())""#
            : keys.map { #""\#($0)":"v""# }.joined(separator: ",")
        let policy = try Fixture.policy([#"{"Condition":{"StringNotEquals":{\#(tests)}}}"#])
        let policies = ApplicablePolicies(resource: policy, resourceAccount: Fixture.owner, identity: .none)
        var request = Fixture.request("rootB")
        for number in 0..<50 { request.context.add(.requestTag("\(number)"), "v") }
        #expect(policies.spend(on: request, from: WorkBudget()))
        for number in 50..<10_000 { request.context.add(.requestTag("\(number)"), "v") }
        #expect(!policies.spend(on: request, from: WorkBudget()))
    }
}
