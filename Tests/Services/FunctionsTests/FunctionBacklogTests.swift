import Assembly
import EventModel
import MemoryPorts
import Testing

@testable import Explain
@testable import Functions
@testable import Router
@testable import RouterTestSupport

/// Events that wait for functions, in the overview.
@Suite struct FunctionBacklogTests {
    private let scene = RouterScene()

    /// The worst targets of the cell can all belong to another account.
    @Test func everyAccountHasTheAgeOfItsOldestEvent() throws {
        // Events wait for functions that no worker runs.
        let function = { (account: AccountID, number: Int) in
            (FunctionAddress(region: "us-east-1", account: account, name: "f\(number)").arn, JSONObject())
        }
        let pattern = #"{"source":["shop"]}"#
        scene.putRule("r", pattern: pattern, on: scene.bus(of: RouterScene.b), targets: [function(RouterScene.b, 0)])
        for rule in 0..<11 {
            let targets = (0..<5).map { function(RouterScene.a, 5 * rule + $0) }
            scene.putRule("r\(rule)", pattern: pattern, on: scene.bus(), targets: targets)
        }
        scene.put("shop", by: RouterScene.b)
        for _ in 0..<2 { scene.put("shop") }
        scene.shard.advance(by: .seconds(5))
        var overview: Overview?
        scene.parts.explainer.overview { overview = $0 }
        scene.shard.run()
        let found = try #require(overview)
        #expect(!found.targets.contains { $0.account == RouterScene.b })
        #expect(found.accounts.map { $0.oldest != nil } == [true, true])
    }
}
