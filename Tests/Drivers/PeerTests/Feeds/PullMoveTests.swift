import AWSWire
import Assembly
import EventModel
import Queues
import Router
import SansIO
import StorePorts
import Testing

@testable import Simulation

struct PullMoveTests {
    private let world = World(seed: 1)
    private let cells: RetainedCells
    private var queue: QueueKey { QueueKey(region: CellPlan.region, account: cells.wanderer, name: "p") }

    init() { cells = RetainedCells(world, count: 3) }

    private func run(seconds: Int) {
        for _ in 0..<seconds {
            cells.updateRoutes()
            world.run(for: .seconds(1))
        }
    }

    @discardableResult
    private func call(_ name: String, _ input: JSONObject, by account: AccountID) throws -> JSONObject {
        var result: Result<JSONObject, AWSError>?
        cells.call(name, input, by: account) { result = $0 }
        run(seconds: 2)
        return try #require(result).get()
    }

    private func perform<Value>(
        _ action: @escaping (QueueDriver, @escaping (Result<Value, QueueFault>) -> Void) -> Void
    ) throws -> Value {
        var result: Result<Value, QueueFault>?
        cells.perform(for: cells.wanderer, { action($0.router.queues, $1) }, completion: { result = $0 })
        run(seconds: 3)
        return try #require(result).get()
    }

    private func receive() throws -> [ReceivedQueueMessage] {
        let request = QueueReceive(limit: 10, visibilityTimeout: .seconds(300), wait: .zero)
        return try perform { $0.receive(request, from: queue, completion: $1) }
    }

    private func policy(_ statement: JSONObject) -> JSONValue {
        .string(JSONValue.object(["Version": "2012-10-17", "Statement": .array([.object(statement)])]).text)
    }

    private func allow(_ account: AccountID, on bus: JSONValue) throws {
        let grant: JSONObject = [
            "Effect": "Allow", "Principal": .object(["AWS": .string("arn:aws:iam::\(account):root")]),
            "Action": "events:CreateSubscriber", "Resource": "*",
        ]
        let input: JSONObject = ["ResourceArn": bus, "PolicyDocument": policy(grant)]
        try call("eventbridgev2:PutResourcePolicy", input, by: cells.owner)
    }

    private func subscribe(to bus: JSONValue) throws {
        let team = cells.wanderer
        let trust: JSONObject = [
            "Effect": "Allow", "Principal": .object(["Service": "events.amazonaws.com"]), "Action": "sts:AssumeRole",
        ]
        let grant = policy(["Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"])
        try call("iam:CreateRole", ["RoleName": "r", "AssumeRolePolicyDocument": policy(trust)], by: team)
        try call("iam:PutRolePolicy", ["RoleName": "r", "PolicyName": "p", "PolicyDocument": grant], by: team)
        try call("sqs:CreateQueue", ["QueueName": "p", "tags": .object(["busbar:pull": "true"])], by: team)
        let target: JSONObject = [
            "RoleArn": .string("arn:aws:iam::\(team):role/r"), "TargetArn": .string(queue.description),
        ]
        let input: JSONObject = [
            "Name": "s", "ClientToken": "token-of-the-subscriber", "EventBusArn": bus, "Type": "UNORDERED",
            "InvokeConfiguration": .object(target),
        ]
        try call("eventbridgev2:CreateSubscriber", input, by: team)
    }

    private func move(to cell: Int) throws {
        for _ in 0..<30 where !cells.move(cells.wanderer, to: cell) { run(seconds: 2) }
        try #require(cells.home(of: cells.wanderer) == cell)
    }

    /// After a crash, only the receipts of received messages are known until their events are read again.
    @Test func receiptsMoveAlthoughTheirEventsCannotBeRead() throws {
        defer { world.end() }
        run(seconds: 2)
        let created = try call("eventbridgev2:CreateEventBus", ["Name": "orders"], by: cells.owner)
        let bus = try #require(created["EventBusArn"])
        try allow(cells.wanderer, on: bus)
        try subscribe(to: bus)
        try move(to: 1)
        let entries: [JSONValue] = (1...2).map {
            .object(["Source": "shop", "DetailType": "order", "Detail": .string(#"{"n":\#($0)}"#)])
        }
        try call("eventbridgev2:PutEvents", ["EventBusArn": bus, "Entries": .array(entries)], by: cells.owner)
        run(seconds: 15)
        let first = try receive()
        try #require(first.count == 2)

        cells.machines[1].crash()
        try allow(CellPlan.account(2), on: bus)
        cells.machines[1].start()
        run(seconds: 5)
        try move(to: 0)
        let deleted: [Bool] = try perform { queues, end in
            let key = queues.queue(queue).flatMap {
                queues.messageKey(first[0].key, receivedFrom: first[0].queue, in: $0)
            }
            queues.delete([key].compactMap { $0 }, from: queue, completion: end)
        }
        #expect(deleted == [true])
        try allow(cells.wanderer, on: bus)
        run(seconds: 15)
        #expect(try receive().isEmpty)
        run(seconds: 300)
        let again = try receive()
        #expect(again.map(\.content.id) == [first[1].content.id] && again.map(\.receiveCount) == [2])
    }
}
