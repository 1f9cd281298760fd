import Authorization
import EventModel
import Router
import Testing

/// The role of a function is no way around a Deny on a log group.
@Suite struct FunctionLogDenyTests {
    private let logs: LogScene = LogScene()
    private var scene: DenyScene { logs.base }
    private let update: String = "lambda:UpdateFunctionConfiguration"
    private let repointing: String = "'FunctionName':'deployed','LoggingConfig':{'LogGroup':'g'}"
    private let placeholder: String = "'Role':'arn:aws:iam::\(DenyScene.account):role/none'"

    /// Gives the function a placeholder role, and makes alice an IAM user.
    private func usePlaceholder(denying action: String, on resource: String = "*", allowing allowed: String = "logs:*")
    {
        scene.usePlaceholders()
        scene.root(update, "'FunctionName':'deployed',\(placeholder)")
        scene.root("iam:CreateUser", "'UserName':'alice'")
        let policy: String = DenyScene.quotedPolicy(
            "'Effect':'Allow','Action':['lambda:*','\(allowed)'],'Resource':'*'",
            "'Effect':'Deny','Action':'\(action)','Resource':'\(resource)'"
        )
        scene.root("iam:PutUserPolicy", "'UserName':'alice','PolicyName':'p','PolicyDocument':\(policy)")
    }

    private func write(to stream: String = "w", asRoot: Bool = false) throws -> String {
        let lines: String = "'Now':\(logs.now),'Lines':[{'Time':\(logs.now),'Text':'\(stream)'}]"
        let fields: String = "'FunctionName':'deployed','Stream':'\(stream)',\(lines)"
        defer { logs.wait(1) }
        return try scene.responseText("lambda:WriteFunctionOutput", fields, asRoot: asRoot)
    }

    @Test(arguments: ["logs:*", "logs:PutLogEvents", "logs:CreateLogStream"])
    func aDeniedUserReachesNoGroup(action: String) throws {
        usePlaceholder(denying: action)
        #expect(scene.error(update, repointing).contains("explicit deny"))
        #expect(try write().contains("explicit deny"))
        scene.root(update, repointing)
        #expect(try write().contains("explicit deny"))
        #expect(try write(to: "root", asRoot: true) == "{}")
        #expect(logs.messages() == ["root"])
        #expect(scene.error(update, "\(repointing),'Timeout':9") == "")
        #expect(scene.error(update, "'FunctionName':'deployed','LoggingConfig':{}") == "")
    }

    @Test func choosingTheGroupOfAPlaceholderNeedsAnAllow() throws {
        usePlaceholder(denying: "sqs:*", allowing: "events:*")
        #expect(scene.error(update, repointing).contains("no identity-based policy allows the logs:PutLogEvents"))
        scene.root(update, repointing)
        #expect(try write() == "{}" && logs.messages() == ["w"])
        #expect(scene.error(update, "'FunctionName':'deployed','LoggingConfig':{}") == "")
    }

    @Test func aDenyOnOneStreamHoldsForTheWorker() throws {
        usePlaceholder(denying: "logs:*", on: "\(logs.arn):log-stream:audit")
        #expect(scene.error(update, repointing) == "")
        #expect(try write(to: "audit").contains("explicit deny"))
        #expect(try write() == "{}")
        #expect(logs.messages() == ["w"])
    }

    @Test func aDenyOfCreatingGroupsHoldsForAMissingGroup() {
        usePlaceholder(denying: "logs:CreateLogGroup")
        #expect(scene.error(update, repointing.replacing("'g'", with: "'new'")).contains("logs:CreateLogGroup"))
        #expect(scene.error(update, repointing) == "")
    }

    @Test func onlyTheRightToPassARealRoleExemptsACaller() {
        let deny: String = "{'Effect':'Deny','Action':'logs:*','Resource':'*'}"
        scene.permit("{'Effect':'Allow','Action':'lambda:*','Resource':'*'},\(deny)")
        #expect(scene.error(update, repointing).contains("logs:PutLogEvents"))
        let statements: String = "{'Effect':'Allow','Action':'*','Resource':'*'},\(deny)"
        scene.permit(statements)
        #expect(scene.error(update, repointing) == "")
        var user: PrincipalDeclaration = PrincipalDeclaration(kind: .user, name: "alice")
        user.policies = ["{'Version':'2012-10-17','Statement':[\(statements)]}".replacing("'", with: "\"")]
        scene.usePlaceholders(users: [user])
        let stored: String = "'FunctionName':'deployed',\(placeholder)"
        #expect(scene.error(update, stored).contains("full rights"))
        scene.root(update, stored)
        #expect(scene.error(update, stored) == "")
        #expect(scene.error(update, "\(stored),'LoggingConfig':{'LogGroup':'another'}").contains("logs:PutLogEvents"))
    }
}
