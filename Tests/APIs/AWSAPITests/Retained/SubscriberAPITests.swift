import Authorization
import EventModel
import SansIO
import Testing

/// Subscribers through the API of `eventbridgev2`.
@Suite struct SubscriberAPITests {
    private let api = RetainedAPIScene()

    private func named(_ answer: RetainedAPIScene.Answer) throws -> String {
        "'SubscriberArn':'\(try #require(answer.body["SubscriberArn"]?.string, "\(answer.error)"))'"
    }

    private func publish(_ source: String) {
        api.onBus("PutEvents", "'Entries':[{'Source':'\(source)','DetailType':'t'}]")
    }

    @Test(arguments: [
        (RetainedAPIScene.filter(("DATA", "{'a':[1]}"), ("DATA", "{'b':[1]}")), "Duplicate filter scope: DATA"),
        ("'FilterConfiguration':{}", "at least one Filter"),
        (RetainedAPIScene.filter(("DATA", "{'a':[{'wildcard':'*'}]}")), "wildcard matchers"),
        (RetainedAPIScene.filter(("METADATA", "{'a':[{'prefix':'p'}]}")), "exact"),
        ("'StartingPosition':'POINT_IN_TIME'", "PointInTimeConfiguration is required"),
        (
            "'StartingPosition':'POINT_IN_TIME','PointInTimeConfiguration':{'PointType':'TIMESTAMP'}",
            "StartingPoint is required"
        ),
        ("'LogConfiguration':{'Level':'INFO'}", "no logs of subscribers"),
        ("'BatchConfiguration':{'MaxBatchSize':501}", "less than or equal to 500"),
        ("'OnFailureConfiguration':{'Arn':'arn:aws:sqs:us-east-1:444455556666:q'}", "subscriber's account"),
    ])
    func aWrongSubscriberIsRefused(fields: String, text: String) {
        let error = api.subscribe("s", fields).error
        #expect(error.hasPrefix("400 InvalidInputException") && error.contains(text), "\(error)")
        #expect(api.onBus("ListSubscribers").column("Subscribers", "Name") == [])
    }

    @Test func aClientTokenRepeatsACreation() throws {
        #expect(try named(api.subscribe("s", "'ClientToken':'t'")) == named(api.subscribe("s", "'ClientToken':'t'")))
        #expect(api.subscribe("s", "'ClientToken':'t','Type':'FIFO'").error.contains("IdempotentParameterMismatch"))
        #expect(api.subscribe("s", "'ClientToken':'u'").error.contains("ResourceAlreadyExists"))
    }

    @Test func aClientTokenIgnoresTheOrderOfMembers() throws {
        let first = api.subscribe("s", "'ClientToken':'t','Tags':{'a':'1','b':'2'}")
        #expect(try named(api.subscribe("s", "'Tags':{'b':'2','a':'1'},'ClientToken':'t'")) == named(first))
        #expect(api.subscribe("s", "'ClientToken':'t','Tags':{'a':'2','b':'1'}").error.contains("Mismatch"))
    }

    @Test func anErrorHasBothSpellingsOfItsMessage() {
        let body = api.subscribe("s", "'Type':'other'").body
        #expect(body["message"]?.string?.isEmpty == false && body["message"] == body["Message"])
    }

    @Test(arguments: ["/busbar", "/a/b", "/service/other"]) func anEndpointMayHaveAPath(path: String) {
        api.endpointPath = path
        #expect(api.subscribe("s").error == "")
    }

    @Test func anUpdateReplacesBlocksAndKeepsTheTarget() throws {
        let subscriber = try named(api.subscribe("s", RetainedAPIScene.filter(("DATA", "{'source':['one']}"))))
        func described(after fields: String) -> JSONObject {
            #expect(api.call("UpdateSubscriber", "\(subscriber),\(fields)").error == "")
            return api.call("DescribeSubscriber", subscriber).body
        }
        let other = "'InvokeConfiguration':{'RoleArn':'\(api.scene.role)','TargetArn':'\(api.scene.arn("sqs", "K"))'}"
        let first = described(after: "\(other),'RetryPolicy':{'MaxRetryAttempts':2}")
        #expect(first["InvokeConfiguration"]?.object?["TargetArn"]?.string == api.scene.arn("sqs", "dead"))
        #expect(
            first["RetryPolicy"]?.object
                == DenyScene.object("'MaxEventAgeInSeconds':300,'RetryStrategy':'ALL','MaxRetryAttempts':2")
        )
        #expect(first["FilterConfiguration"] != nil && first["Transformer"]?.object == ["Type": "RAW"])
        let second = described(after: "'RetryPolicy':{},'FilterConfiguration':{}")
        #expect(second["RetryPolicy"]?.object == ["RetryStrategy": "ALL"] && second["FilterConfiguration"] == nil)
        publish("two")
        #expect(api.received().contains("two"))
    }

    @Test(arguments: ["LAST_PROCESSED", "LATEST"]) func aPausedSubscriberResumesWhereItIsTold(position: String) throws {
        let subscriber = try named(api.subscribe("s", "'State':'STOPPED'"))
        publish("backlog")
        #expect(api.received() == "")
        #expect(
            api.call("UpdateSubscriber", "\(subscriber),'State':'RUNNING','ResumePosition':'\(position)'").error == ""
        )
        publish("live")
        let received = api.received()
        #expect(received.contains("live") && received.contains("backlog") == (position != "LATEST"), "\(received)")
    }

    @Test func theOwnerListsAndRevokes() throws {
        let arns = ["a1", "a2", "b1"].compactMap { api.subscribe($0).body["SubscriberArn"]?.string }
        for (prefix, expected) in [("", ["a1", "a2", "b1"]), (",'NamePrefix':'a'", ["a1", "a2"])] {
            var (names, token): ([String?], String?) = ([], nil)
            repeat {
                let page = api.onBus(
                    "ListSubscribers",
                    "'MaxResults':1\(prefix)" + (token.map { ",'NextToken':'\($0)'" } ?? "")
                )
                names += page.column("Subscribers", "Name")
                token = page.body["NextToken"]?.string
            } while token != nil && names.count < 9
            #expect(names == expected)
        }
        #expect(api.onBus("DeleteEventBus").error.hasPrefix("409 ResourceInUseException"))
        for arn in arns { #expect(api.call("RevokeResource", "'Arn':'\(arn)'").error == "") }
        let first = "'SubscriberArn':'\(try #require(arns.first))'"
        #expect(api.call("DescribeSubscriber", first).body["Revoked"] == true)
        #expect(api.call("UpdateSubscriber", "\(first),'State':'STOPPED'").error.hasPrefix("409 InvalidStateException"))
        #expect(api.onBus("DeleteEventBus").error == "" && api.call("DeleteSubscriber", first).error == "")
    }

    /// A page reads only its own names. In the order of the ARNs, `a` would come after `a-b` and `a.b`.
    @Test(arguments: [1, 2, 4]) func subscriptionsArePagedInTheOrderOfTheirNames(limit: Int) throws {
        let expected: [String] = ["a", "a-b", "a.b", "b"]
        let arns: [String] = expected.compactMap { api.subscribe($0).body["SubscriberArn"]?.string }
        func list(_ fields: String) -> (names: [String], cursor: String?) {
            let page: JSONObject = api.scene.root("inspect:ListSubscriptions", fields)
            let items: [JSONValue] = page["subscriptions"]?.array ?? []
            return (items.compactMap { $0.object?["name"]?.string }, page["cursor"]?.string)
        }
        var pages: [[String]] = []
        var cursor: String?
        repeat {
            let after: String = cursor.map { ",'after':'\($0)'" } ?? ""
            let page: (names: [String], cursor: String?) = list("'limit':\(limit)\(after)")
            pages.append(page.names)
            cursor = page.cursor
        } while cursor != nil && pages.count < 9
        let found: [String] = pages.flatMap { $0 }
        #expect(found == expected)
        #expect(pages.count == expected.count / limit)
        let last: String = try #require(arns.last)
        #expect(list("'name':'\(last)'").names == ["b"])
        #expect(list("'name':'a-b'").names == ["a-b"])
        #expect(list("'name':'c'").names.isEmpty)
    }

    @Test func policiesSeeTheFilter() {
        let condition = "'Condition':{'ForAllValues:StringNotEquals':{'events:Metadata/team':'billing'}}"
        api.scene.deny("'Action':'events:CreateSubscriber','Resource':'\(api.bus)',\(condition)")
        #expect(api.subscribe("s", as: "b").status == 403)
        #expect(api.subscribe("s", RetainedAPIScene.filter(("METADATA", "{'team':['billing']}")), as: "b").error == "")
    }

    @Test func aCallersDenyOfSomeEventsRefusesTheSubscriber() {
        api.scene.deny(
            "'Action':'events:CreateSubscriber','Resource':'\(api.bus)','Condition':{'StringEquals':{'events:source':'hr'}}"
        )
        #expect(api.subscribe("s", as: "b").error.contains("explicit deny"))
    }

    @Test func aStoredRoleDoesNothingThatIsDeniedToTheCaller() throws {
        let subscriber = try named(api.subscribe("s"))
        api.scene.permit(
            "{'Effect':'Allow','Action':'events:*','Resource':'*'},{'Effect':'Deny','Action':'sqs:SendMessage','Resource':'*'}"
        )
        #expect(api.call("UpdateSubscriber", "\(subscriber),'State':'STOPPED'", as: "b").error == "")
        for fields in [
            "'State':'RUNNING'", "'Transformer':{'Type':'WITH_METADATA'}",
            RetainedAPIScene.filter(("DATA", "{'a':[1]}")),
        ] {
            #expect(
                api.call("UpdateSubscriber", "\(subscriber),\(fields)", as: "b").error.contains("sqs:SendMessage"),
                "\(fields)"
            )
        }
    }
}
