import EventModel
import MemoryPorts
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

@Suite struct BusReportTests {
    @Test func countersExistBeforeTheFirstEventAndOnlyForBusesThatExist() {
        let scene = RouterScene()
        let (orders, idle) = (scene.bus("orders"), scene.bus("idle"))
        #expect(scene.router.busReport.books.isEmpty)
        scene.createBus(orders)
        scene.createBus(idle)
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(orders.arn, [:])])
        #expect(scene.router.busReport.books == [scene.bus(): BusBook(), orders: BusBook(), idle: BusBook()])
        scene.router.catalog.deleteBus(idle) { _ in }
        scene.put("shop", bus: "invented")
        scene.put("shop")
        #expect(scene.router.busReport.books.mapValues(\.accepted) == [scene.bus(): 1, orders: 1])
    }

    @Test func aTargetWithoutAStoredBusHasCountersWhileItExists() {
        var state = RouterScene().router.catalog.state
        let bus = BusAddress(region: "us-east-1", account: RouterScene.a, name: "default")
        let target = Target(key: 7, id: "t", arn: "arn:aws:sqs:us-east-1:111122223333:q", definition: [:])
        for _ in 0..<2 { state.apply(.revision(key: 7, TargetRevision(bus: bus, rule: "r", target: target))) }
        #expect(BusReport([:], state).books == [bus: BusBook()])
        state.apply(.revision(key: 7, nil))
        #expect(BusReport([:], state).books.isEmpty)
    }
}
