import AWSWire
import AccessPolicy
import Authorization
import EventModel
import IAM
import MemoryPorts
import Router
import SansIO
import Testing

/// What the public Terraform modules for EventBridge, Lambda and IAM ask for.
@Suite struct PublicModuleTests {
    private let scene = DenyScene()
    private let github = "token.actions.githubusercontent.com"

    private func createRole(_ fields: String) -> String {
        let policy = "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'sts:*',\(fields)}]}"
        return scene.error(
            "iam:CreateRole",
            "'RoleName':'r','AssumeRolePolicyDocument':'\(policy.replacing("'", with: #"\'"#))'"
        )
    }

    @Test func anEmptyListOfPrincipalsNamesNobody() throws {
        #expect(createRole("'Principal':{'AWS':[]}").contains("Principal must not be empty"))
        #expect(createRole("'Principal':{'Other':[],'Service':'events.amazonaws.com'}").contains("Other"))
        #expect(createRole("'Principal':{'AWS':[],'Service':'events.amazonaws.com','Federated':[]}") == "")
        let role = "arn:aws:iam::\(DenyScene.account):role/r"
        let stored = scene.root("iam:GetRole", "'RoleName':'r'")["Role"]?.object?["AssumeRolePolicyDocument"]?.string
        #expect(stored?.contains(PercentEncoding.encode(#""Principal":{"Service":"events.amazonaws.com"}"#)) == true)
        #expect(scene.error("events:PutRule", "'Name':'r',\(DenyScene.pattern),'RoleArn':'\(role)'") == "")
        #expect(scene.error("sts:AssumeRole", "'RoleArn':'\(role)','RoleSessionName':'job'").contains("not authorized"))
        let policy =
            #"{"Statement":{"Effect":"Allow","Principal":{"AWS":"*","Service":[]},"Action":"*","Resource":"*"}}"#
        #expect(scene.router.decider.fault(inPolicy: policy, work: .unlimited) == nil)
    }

    @Test(arguments: [
        ("StringEquals", "'org/ci/.github/workflows/deploy.yml@refs/heads/main'", true),
        ("ForAnyValue:StringLike", "['org/*','other/ci/*']", true), ("StringLike", "'*'", false),
        ("StringLike", "'*/ci/.github/workflows/deploy.yml@*'", false), ("StringLike", "'org*/*'", false),
        ("StringLike", "['org/*','*@refs/heads/main']", false), ("StringNotLike", "'org/*'", false),
        ("StringLikeIfExists", "'org/*'", false), ("ForAllValues:StringLike", "'org/*'", false),
        ("Null", "'false'", false),
        ("StringLike", "'${token.actions.githubusercontent.com:actor}/*'", false),
    ])
    func aWorkflowRestrictsGitHubOnlyWithItsOwner(test: String, values: String, isAccepted: Bool) {
        let principal = "'Principal':{'Federated':'arn:aws:iam::\(DenyScene.account):oidc-provider/\(github)'}"
        let error = createRole("\(principal),'Condition':{'\(test)':{'\(github):job_workflow_ref':\(values)}}")
        #expect(isAccepted ? error.isEmpty : error.contains("All of GitHub"), "\(error)")
    }

    @Test(arguments: [
        ("AWSLambdaExecute", "logs:PutLogEvents", "arn:aws:logs:us-east-1:111122223333:log-group:g"),
        ("AWSXrayReadOnlyAccess", "xray:BatchGetTraces", "*"), ("ReadOnlyAccess", "events:ListRules", "*"),
        ("service-role/AWSLambdaENIManagementAccess", "ec2:CreateNetworkInterface", "*"),
        ("PowerUserAccess", "organizations:DescribeOrganization", "*"),
        ("AWSLambda_FullAccess", "lambda:ListFunctions", "*"),
    ])
    func aManagedPolicyAllowsItsActions(name: String, action: String, resource: String) throws {
        let user = scene.root("iam:CreateUser", "'UserName':'u'")["User"]?.object?["Arn"]?.string
        #expect(try !scene.explain(action, resource, as: user))
        scene.root("iam:AttachUserPolicy", "'UserName':'u','PolicyArn':'arn:aws:iam::aws:policy/\(name)'")
        #expect(try scene.explain(action, resource, as: user) && !scene.explain("iam:CreateUser", "*", as: user))
    }

    /// The modules copy managed policies into policies of their own.
    @Test func everyManagedPolicyIsValid() throws {
        for policy in ManagedPolicy.aws.values { _ = try PolicyText.validated(try #require(policy.text)) }
    }

    @Test func anAccountSeesItsOwnOrganization() throws {
        #expect(scene.code("organizations:DescribeOrganization", "") == "AWSOrganizationsNotInUseException")
        var declaration = AccountDeclaration(account: scene.api.accounts[0])
        declaration.organizationID = "o-a1b2c3d4e5"
        scene.router.decider.directory = IdentityDirectory([declaration])
        let found = try #require(scene.root("organizations:DescribeOrganization", "")["Organization"]?.object)
        let manager = try #require(found["MasterAccountId"]?.string.flatMap { AccountID($0) })
        #expect(found["Id"] == "o-a1b2c3d4e5" && !scene.api.accounts.contains(manager))
        #expect(found["Arn"]?.string == "arn:aws:organizations::\(manager):organization/o-a1b2c3d4e5")
        #expect(scene.code("organizations:ListAccounts", "") == "AccessDeniedException")
    }
}

extension DenyScene {
    /// Calls an operation as the root, and returns the error's code; empty on success.
    func code(_ name: String, _ fields: String) -> String {
        var code = "no response"
        begin(name, fields, asRoot: true) {
            if case .failure(let error) = $0 { code = error.kind.code } else { code = "" }
        }
        api.shard.advance(by: .milliseconds(20))
        return code
    }
}
