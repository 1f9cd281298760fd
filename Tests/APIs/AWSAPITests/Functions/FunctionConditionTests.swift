import Assembly
import Cluster
import EventModel
import MemoryNode
import Router
import SansIO
import Testing

/// The condition keys of `lambda`.
@Suite struct FunctionConditionTests {
    private final class NoLinks: PeerLinkPort {
        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            Issue.record("there is no peer")
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            Issue.record("there is no peer")
        }
    }

    private let scene = DenyScene()

    private func statement(_ principal: String, id: String = "s") -> String {
        "'FunctionName':'f','StatementId':'\(id)','Action':'lambda:InvokeFunction','Principal':'\(principal)'"
    }

    @Test(arguments: [
        ("*", "*"), ("sns.amazonaws.com", "SNS.amazonaws.com"), ("444455556666", "arn:aws:iam::444455556666:root"),
        ("arn:aws:iam::444455556666:root", "444455556666"),
        ("arn:aws:iam::444455556666:user/bob", "arn:aws-cn:iam::444455556666:user/bob"),
    ])
    func aDenyOnAPrincipalHoldsUnderEverySpelling(denied: String, written: String) {
        scene.deny("'Action':'lambda:*','Resource':'*','Condition':{'StringEquals':{'lambda:Principal':'\(denied)'}}")
        #expect(scene.error("lambda:AddPermission", statement(written)).contains("explicit deny"))
        scene.root("lambda:AddPermission", statement(written))
        #expect(scene.error("lambda:RemovePermission", statement("ignored")).contains("explicit deny"))
        for operation in ["lambda:AddPermission", "lambda:RemovePermission"] {
            #expect(scene.error(operation, statement("events.amazonaws.com", id: "other")) == "")
        }
    }

    @Test(arguments: ["events.amazonaws.com", "444455556666"]) func anAllowCanNameThePrincipal(principal: String) {
        let condition = "'Condition':{'StringEquals':{'lambda:Principal':'\(principal)'}}"
        scene.permit("{'Effect':'Allow','Action':'lambda:*','Resource':'*',\(condition)}")
        scene.root("lambda:AddPermission", statement("*", id: "public"))
        for operation in ["lambda:AddPermission", "lambda:RemovePermission"] {
            #expect(scene.error(operation, statement("*", id: "public")).contains("not authorized"))
            #expect(scene.error(operation, statement(principal)) == "")
        }
    }

    @Test func theCallersCellEnforcesADenyOnAPrincipal() {
        let scene = DenyScene {
            $0.network = MemoryNetwork(of: "spiffe://example.com/cell/c/node/n", links: NoLinks())
        }
        let function = scene.arn("lambda", "function:f", of: "999999999999")
        let error = { (operation: String, principal: String) in
            scene.error("lambda:\(operation)", statement(principal).replacing("'f'", with: "'\(function)'"))
        }
        #expect(!error("RemovePermission", "*").contains("lambda:Principal"))
        scene.deny("'Action':'lambda:*','Resource':'*','Condition':{'StringEquals':{'lambda:Principal':'*'}}")
        #expect(error("AddPermission", "*").contains("explicit deny"))
        #expect(!error("AddPermission", "events.amazonaws.com").contains("explicit deny"))
        #expect(error("RemovePermission", "*").contains("unknown for a statement in another cell"))
    }

    @Test(arguments: ["function:deployed", "event-source-mapping:m"])
    func tooManyTagKeysAreRefusedBeforeThePolicies(resource: String) {
        scene.deny("'Action':'*','Resource':'*'")
        let untag = { (count: Int) in
            let keys = (0..<count).map { "\"\($0)\"" }.joined(separator: ",")
            return scene.error(
                "lambda:UntagResource",
                "'Resource':'\(scene.arn("lambda", resource))','TagKeys':[\(keys)]"
            )
        }
        #expect(untag(200).contains("explicit deny"))
        for count in [201, 400_000] { #expect(untag(count).hasSuffix("length less than or equal to 200")) }
    }
}
