import Accounting
import EventModel
import MemoryPorts
import ServiceKit
import Testing

@testable import AWSWire
@testable import Router
@testable import RuleCatalog

/// The deletion of a bus whose policy hides fields.
@Suite struct DeletedBusTests {
    private let scene = DenyScene()

    init() {
        scene.root("events:CreateEventBus", "'Name':'gone'")
        let hiding = "'Action':'busbar:TailEvents','Condition':{'StringLike':{'busbar:Member':'detail.*'}}"
        scene.setPolicy(ofBus: "gone", "'Effect':'Deny','Principal':{'AWS':'\(scene.alice)'},\(hiding)")
    }

    private var isDeleted: Bool {
        scene.router.catalog.state.bus(BusAddress(region: scene.region, account: scene.api.accounts[0], name: "gone"))
            == nil
    }

    private var storedPolicies: Int { scene.router.context.deletedBuses.table.keys(of: scene.api.accounts[0]).count }

    @Test func theDeletionOfItsLastRuleDoesNotLetItPassWithoutItsPolicy() {
        scene.root("events:PutRule", "'Name':'last','EventBusName':'gone',\(DenyScene.pattern)")
        scene.begin("events:DeleteRule", "'Name':'last','EventBusName':'gone'", asRoot: false) { _ in }
        #expect(scene.error("events:DeleteEventBus", "'Name':'gone'").contains("rules"))
        #expect(!isDeleted && storedPolicies == 0)
        scene.root("events:DeleteEventBus", "'Name':'gone'")
        #expect(isDeleted && storedPolicies == 1)
    }

    @Test func itSucceedsOnAFullDisk() {
        scene.api.store.faults.isFull = true
        scene.root("events:DeleteEventBus", "'Name':'gone'")
        #expect(isDeleted && storedPolicies == 1)
    }

    @Test func itSucceedsAtTheMemoryLimit() {
        scene.router.ledger.memory.limits.accountResources = 1
        scene.root("events:DeleteEventBus", "'Name':'gone'")
        #expect(isDeleted && storedPolicies == 1)
        #expect(scene.error("events:CreateEventBus", "'Name':'gone'").contains("catalogMegabytes"))
    }
}
