import Assembly
import EventModel
import MemoryPorts
import Partners
import Router
import SansIO
import ServiceKit
import Testing

/// Account a is the partner, and b its customer (spec: control §4.11).
@Suite struct PartnerOperationTests {
    private let scene = APIScene()
    private let name = "aws.partner/example.com/b/orders"
    private let day = Duration.seconds(86_400)

    init() { scene.parts.partners.registry = PartnerRegistry(["aws.partner/example.com": scene.accounts[0]]) }

    @discardableResult
    private func call(_ operation: String, _ fields: String = "", name: String? = nil, as account: Character? = nil)
        -> APIScene.Answer
    {
        let name = name ?? self.name
        let usual = "'Name':'\(name)','EventSourceName':'\(name)','Account':'\(scene.accounts[1])'"
        let input = "{\(fields.isEmpty ? usual : fields)}".replacing("'", with: "\"")
        return scene.events(operation, input, as: account ?? (operation.contains("Partner") ? "a" : "b"))
    }

    private func entry(_ source: String? = nil, detail: String = "{}") -> String {
        "{'Source':'\(source ?? name)','DetailType':'t','Detail':'\(detail)'}"
    }

    private func put(_ entries: String...) -> [JSONObject] {
        call("PutPartnerEvents", "'Entries':[\(entries.joined(separator: ","))]").body["Entries"]?.array?.compactMap(
            \.object
        ) ?? []
    }

    /// The state for the customer and for the partner, and what happens to an event.
    private var states: String {
        let customer = call("DescribeEventSource").body["State"]?.string ?? "none"
        let listed = call("ListPartnerEventSourceAccounts").body["PartnerEventSourceAccounts"]?.array?.first
        let before = scene.parts.partners.customers.total
        let code = put(entry()).first?["ErrorCode"]?.string
        let after = scene.parts.partners.customers.total
        let outcome =
            code ?? (after.accepted > before.accepted ? "accepted" : after.dropped > before.dropped ? "dropped" : "?")
        return "\(customer) \(listed?.object?["State"]?.string ?? "none") \(outcome)"
    }

    private let pending = "PENDING PENDING InvalidStateException"
    private let active = "ACTIVE ACTIVE accepted"
    private let absent = "none none ResourceNotFoundException"
    private let deleted = "DELETED none ResourceNotFoundException"

    @Test func thePartnerSeesItsCallsInCloudWatch() {
        call("CreatePartnerEventSource")
        call("CreateEventBus")
        _ = put(entry(), entry(), entry(detail: "{"))
        scene.parts.partners.registry = PartnerRegistry()
        _ = put(entry())
        let now = scene.shard.now.seconds
        let sums: [String: Double] = [
            "ApproximateCallCount": 2, "ApproximateSuccessCount": 1, "ApproximateFailedCount": 1, "EntriesCount": 3,
            "FailedEntriesCount": 1,
        ]
        for (name, sum) in sums {
            let input = """
                {"Namespace":"AWS/Events","MetricName":"PutPartnerEvents\(name)","Statistics":["Sum"],
                "StartTime":\(now - 600),"EndTime":\(now + 600),"Period":3600}
                """
            let request = scene.request(
                "GraniteServiceVersion20100801.GetMetricStatistics",
                input,
                service: "monitoring"
            )
            #expect(scene.call(request).body["Datapoints"]?.array?.first?.object?["Sum"]?.double == sum, "\(name)")
        }
    }

    @Test func aFullDiskTakesTheDeletionOfABusAndOfItsSource() {
        call("CreatePartnerEventSource")
        call("CreateEventBus")
        scene.store.faults.isFull = true
        #expect(call("DeleteEventBus").status == 200)
        #expect(call("DescribeEventSource").body["State"]?.string == "PENDING")
        #expect(call("DeletePartnerEventSource").status == 200)
        #expect(call("DescribePartnerEventSource").code == "ResourceNotFoundException")
    }

    @Test func operationsFollowTheStateTable() {
        let (create, delete) = ("CreatePartnerEventSource", "DeletePartnerEventSource")
        let (activate, deactivate) = ("ActivateEventSource", "DeactivateEventSource")
        let steps: [(operation: String, error: String?, states: String)] = [
            (delete, nil, absent), ("CreateEventBus", "ResourceNotFound", absent),
            (activate, "ResourceNotFound", absent),
            (create, nil, pending), (create, "ResourceAlreadyExists", pending), (activate, "InvalidState", pending),
            (deactivate, "InvalidState", pending), (delete, nil, absent), (create, nil, pending),
            ("CreateEventBus", nil, active), (activate, nil, active), (deactivate, nil, pending),
            (deactivate, nil, pending),
            ("CreateEventBus", "ResourceAlreadyExists", pending), (activate, nil, active),
            ("DeleteEventBus", nil, pending), ("CreateEventBus", nil, active), (delete, nil, deleted),
            (activate, "InvalidState", deleted), ("DescribePartnerEventSource", "ResourceNotFound", deleted),
            (create, nil, pending), (activate, nil, active), (delete, nil, deleted), ("DeleteEventBus", nil, absent),
        ]
        for (index, step) in steps.enumerated() {
            #expect(call(step.operation).code == step.error.map { $0 + "Exception" }, "step \(index)")
            #expect(states == step.states, "step \(index)")
        }
    }

    @Test(arguments: ["", "DeactivateEventSource", "DeleteEventBus"])
    func aSourceExpiresAfterTwoPendingWeeks(operation: String) {
        call("CreatePartnerEventSource")
        if !operation.isEmpty {
            call("CreateEventBus")
            scene.shard.advance(by: day * 15)
            #expect(states == active)
            call(operation)
        }
        scene.shard.advance(by: day * 14 - .seconds(60))
        #expect(states == pending)
        scene.shard.advance(by: .seconds(7_200))
        for account in scene.accounts {
            #expect(!scene.router.durableServices.inventory(of: account).keys.contains { $0.contains("sources") })
        }
        #expect(states == absent)
    }

    @Test func onlyTheRegisteredAccountActsForADomain() {
        call("CreatePartnerEventSource")
        call("CreateEventBus")
        let fields = "'NamePrefix':'\(name)','Entries':[\(entry())]"
        for operation in ["Create", "Delete", "Describe"].map({ $0 + "PartnerEventSource" }) + [
            "ListPartnerEventSourceAccounts"
        ] {
            #expect(call(operation, as: "b").code == "AccessDeniedException")
            #expect(call(operation, name: "aws.partner/example.com.evil/x").code == "AccessDeniedException")
        }
        for operation in ["ListPartnerEventSources", "PutPartnerEvents"] {
            #expect(call(operation, fields, as: "b").code == "AccessDeniedException")
        }
        #expect(call("CreateEventBus", as: "a").code == "ResourceNotFoundException")
        #expect(call("PutEvents", fields, as: "a").text.contains("NotAuthorizedForSource"))
        call("DeletePartnerEventSource", "'Name':'\(name)','Account':'\(scene.accounts[0])'")
        #expect(states == active)

        // The next owner of the domain does not inherit the customer's consent.
        scene.parts.partners.registry = PartnerRegistry(["aws.partner/example.com": scene.accounts[1]])
        #expect(call("DescribeEventSource").body["State"] == "DELETED")
        call("CreatePartnerEventSource", as: "b")
        #expect(call("DescribeEventSource").body["State"] == "PENDING")
    }

    @Test func badInputIsRefused() {
        for bad in ["x", "aws.partner/example.com", "aws.partner/example.com//x", name + "/", name + "é"] {
            #expect(call("CreatePartnerEventSource", name: bad).code == "ValidationException", "\(bad)")
        }
        call("CreatePartnerEventSource")
        let many = Array(repeating: entry(), count: 21).joined(separator: ",")
        for (operation, fields) in [
            ("CreateEventBus", "'Name':'b','EventSourceName':'\(name)'"), ("CreateEventBus", "'Name':'\(name)'"),
            ("PutEvents", "'Entries':[{'EventBusName':'\(name)'}]"), ("PutPartnerEvents", "'Entries':[\(many)]"),
            ("PutPermission", "'EventBusName':'\(name)','Policy':'{}'"),
            ("ListPartnerEventSources", "'NamePrefix':'aws.partner/example.com'"),
        ] {
            #expect(call(operation, fields).code == "ValidationException", "\(operation)")
        }
        let results = put(entry(detail: "["), "{}", entry(), entry("aws.partner/other/x"), entry(name + "2"))
        let codes = [
            "MalformedDetail", "InvalidArgument", "InvalidStateException", "NotAuthorizedForSourceException",
            "ResourceNotFoundException",
        ]
        #expect(results.map { $0["ErrorCode"]?.string ?? "" } == codes)
    }

    @Test func pagesSkipSourcesThatHaveEnded() {
        for number in 0..<5 { call("CreatePartnerEventSource", name: "\(name)\(number)") }
        for number in [0, 2, 4] { call("DeletePartnerEventSource", name: "\(name)\(number)") }
        for field in ["EventSources", "PartnerEventSources"] {
            let fields = "'NamePrefix':'aws.partner/example.com/','Limit':1"
            let first = call("List" + field, fields).body
            let second = call("List" + field, "\(fields),'NextToken':'\(first["NextToken"]?.string ?? "")'").body
            let names = [first, second].flatMap { $0[field]?.array ?? [] }.map { $0.object?["Name"]?.string }
            #expect(names == [name + "1", name + "3"] && second["NextToken"] == nil)
        }
    }

    @Test func aPartnerCannotFillTheAccountOfACustomer() {
        let sources = scene.parts.partners.sources
        for number in 0..<1_000 {
            sources.create(
                sources.key("\(name)\(number)", of: scene.accounts[0], region: scene.region),
                for: scene.accounts[1]
            ) { _ in }
        }
        scene.shard.run()
        #expect(call("CreatePartnerEventSource").code == "LimitExceededException")
        #expect(states == absent)
        call("CreateEventBus", name: name + "0")
        #expect(call("CreatePartnerEventSource").code == nil)
    }
}
