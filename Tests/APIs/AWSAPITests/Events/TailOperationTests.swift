import AWSWire
import Authorization
import EventModel
import Router
import SigV4
import Testing

/// Watching the events of a bus with an access key.
@Suite struct TailOperationTests {
    private let bus = "arn:aws:events:us-east-1:111122223333:event-bus/default"

    /// Lets the second key act as alice of account a, with these policy statements.
    private func scene(_ statements: String...) throws -> APIScene {
        let scene = APIScene()
        let account = try #require(AccountID("111122223333"))
        scene.front.keys["AKIABBBBBBBBBBBBBBBB"] = AccessKeys.Key(
            credential: SigV4Credential(secret: APIScene.secret),
            caller: .user("arn:aws:iam::111122223333:user/alice", name: "alice", of: account)
        )
        permit(statements, to: account, in: scene)
        return scene
    }

    private func permit(_ statements: [String], to account: AccountID, in scene: APIScene) {
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        user.policies = [#"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#]
        var declaration = AccountDeclaration(account: account)
        declaration.principals = [user]
        scene.router.decider.directory = IdentityDirectory([declaration])
    }

    private let allow = #"{"Effect":"Allow","Action":"busbar:TailEvents","Resource":"*"}"#
    private let hide = """
        {"Effect":"Deny","Action":"busbar:TailEvents","Resource":"*",
         "Condition":{"StringLike":{"busbar:Member":["detail.customer","detail.items.price"]}}}
        """

    private func put(_ scene: APIScene) {
        let detail = #"{\"n\":1,\"customer\":{\"name\":\"Ann\"},\"items\":[{\"price\":3,\"id\":4}]}"#
        let entry = #"{"Source":"shop","DetailType":"order","Detail":"\#(detail)"}"#
        #expect(scene.events("PutEvents", #"{"Entries":[\#(entry)]}"#).status == 200)
    }

    @Test func aPolicyLeavesMembersOut() throws {
        let scene = try scene(allow, hide)
        let tail = try #require(scene.events("TailEvents", "{}", as: "b").body["Tail"]?.string)
        put(scene)
        let answer = scene.events("TailEvents", #"{"Tail":"\#(tail)"}"#, as: "b")
        let event = try #require(answer.body["Events"]?.array?.first?.string)
        #expect(event.hasSuffix(#""detail":{"n":1,"items":[{"id":4}]}}"#), "\(event)")
        #expect(event.contains(#""source":"shop""#))
    }

    /// Patterns take such a key for a path, too.
    @Test func aKeyWithADotIsHiddenLikeItsPath() throws {
        let scene = try scene(allow, hide)
        let tail = try #require(scene.events("TailEvents", "{}", as: "b").body["Tail"]?.string)
        let entry = #"{"Source":"s","DetailType":"t","Detail":"{\"n\":1,\"customer.name\":\"Ann\",\"a.b\":2}"}"#
        #expect(scene.events("PutEvents", #"{"Entries":[\#(entry)]}"#).status == 200)
        let answer = scene.events("TailEvents", #"{"Tail":"\#(tail)"}"#, as: "b")
        let event = answer.body["Events"]?.array?.first?.string
        #expect(event?.hasSuffix(#""detail":{"n":1,"a.b":2}}"#) == true, "\(answer.text)")
    }

    @Test(arguments: [
        (#"{"customer":1}"#, "{}"),
        (#"{"\u0063ustomer":[{}],"a\"":"\\","customer":2}"#, #"{"a\"":"\\"}"#),
        (#"{"items":[[],[{"price":1},null],{"id":1e2,"price":{}},""]}"#, #"{"items":[[],[{},null],{"id":1e2},""]}"#),
    ])
    func whatRemainsOfAnEventIsJSON(detail: String, visible: String) throws {
        let scene = try scene(allow, hide)
        let tail = try #require(scene.events("TailEvents", "{}", as: "b").body["Tail"]?.string)
        let entry = #"{"Source":"s","DetailType":"t","Detail":\#(JSONValue.string(detail).text)}"#
        scene.events("PutEvents", #"{"Entries":[\#(entry)]}"#)
        let response = scene.events("TailEvents", #"{"Tail":"\#(tail)"}"#, as: "b")
        let event = try #require(response.body["Events"]?.array?.first?.string)
        #expect(try JSONValue(parsing: event).object?["detail"]?.text == visible)
    }

    @Test func aPatternCannotAskForAHiddenMember() throws {
        let scene = try scene(allow, hide)
        let pattern = #"{\"detail\":{\"customer\":{\"name\":[\"Ann\"]}}}"#
        let answer = scene.events("TailEvents", #"{"EventPattern":"\#(pattern)"}"#, as: "b")
        #expect(answer.code == "AccessDeniedException")
        #expect(answer.message?.contains("detail.customer.name") == true)
    }

    /// A tail with such a pattern ends when the policies begin to hide the member.
    @Test func aChangeOfThePoliciesCountsForThePatternOfATail() throws {
        let scene = try scene(allow)
        let pattern = #"{\"detail\":{\"customer\":{\"name\":[\"Ann\"]}}}"#
        let begun = scene.events("TailEvents", #"{"EventPattern":"\#(pattern)"}"#, as: "b")
        let tail = try #require(begun.body["Tail"]?.string)
        #expect(scene.events("TailEvents", #"{"Tail":"\#(tail)"}"#, as: "b").status == 200)
        permit([allow, hide], to: scene.accounts[0], in: scene)
        #expect(scene.events("TailEvents", #"{"Tail":"\#(tail)"}"#, as: "b").code == "AccessDeniedException")
    }

    @Test func watchingNeedsAnActionOfItsOwn() throws {
        let scene = try scene(#"{"Effect":"Allow","Action":"events:*","Resource":"*"}"#)
        #expect(scene.events("TailEvents", "{}", as: "b").code == "AccessDeniedException")
        #expect(scene.events("TailEvents", #"{"EventBusName":"none"}"#).code == "ResourceNotFoundException")
        #expect(scene.events("TailEvents", #"{"Tail":"7"}"#).code == "ResourceNotFoundException")
    }
}
