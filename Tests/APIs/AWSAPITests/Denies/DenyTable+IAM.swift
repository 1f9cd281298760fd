import EventModel

extension DenyTable {
    /// The rows of `iam`, for the entities of ``DenyScene/createIAMEntities()``.
    static func iamRows(_ scene: DenyScene) -> [DenyRow] {
        var rows: [DenyRow] = []
        let prefix = "arn:\(scene.partition):iam::\(DenyScene.account):"
        let common = "'Tags':[],'TagKeys':[],'PermissionsBoundary':'\(prefix)policy/none'"
        func add(_ names: String, _ resource: DenyRow.Resource, _ fields: String) {
            for name in names.split(separator: " ").map({ "iam:\($0)" }) {
                rows.append(DenyRow(operation: name, action: name, resource: resource, fields: "\(fields),\(common)"))
            }
        }
        func byARN(_ name: String) -> DenyRow.Resource {
            .init(arn: prefix + name, spellings: scene.spellings(prefix + name, anyPartition: true), isTagged: true)
        }
        let key = scene.createIAMEntities()
        let tagging = "Tag# Untag# List#Tags"
        let bounded = "\(tagging) Put#PermissionsBoundary Delete#PermissionsBoundary"
        let own = [
            "User":
                "\(bounded) ListGroupsForUser CreateAccessKey UpdateAccessKey DeleteAccessKey ListAccessKeys GetAccessKeyLastUsed "
                + "DeleteLoginProfile ListSSHPublicKeys ListMFADevices ListSigningCertificates ListServiceSpecificCredentials",
            "Group": "AddUserToGroup RemoveUserFromGroup",
            "Role": "\(bounded) UpdateRoleDescription UpdateAssumeRolePolicy ListInstanceProfilesForRole",
        ]
        for (noun, names) in own.sorted(by: { $0.key < $1.key }) {
            let arn = "\(prefix)\(noun.lowercased())/team/e"
            let all =
                "\(names) Get# Update# Put#Policy Get#Policy Delete#Policy List#Policies Attach#Policy Detach#Policy ListAttached#Policies Delete#"
            let fields = "'\(noun)Name':'@','PolicyArn':'\(prefix)policy/none','AccessKeyId':'\(key)'"
            add("SimulatePrincipalPolicy", .init(arn: arn, spellings: scene.spellings(arn)), "'PolicySourceArn':'@'")
            add(
                all.replacing("#", with: noun),
                .init(arn: arn, spellings: ["e", "E"], isTagged: noun != "Group"),
                fields
            )
            add("Create\(noun)", .init(arn: arn), "'\(noun)Name':'e','Path':'/team/'")
        }
        add("UpdateUser", .init(arn: "\(prefix)user/renamed"), "'UserName':'alice','NewUserName':'renamed'")
        let policies =
            "\(tagging) Get# ListEntitiesFor# Create#Version Get#Version List#Versions SetDefault#Version Delete#Version Delete#"
        add(policies.replacing("#", with: "Policy"), byARN("policy/e"), "'PolicyArn':'@'")
        add("CreatePolicy", .init(arn: "\(prefix)policy/e"), "'PolicyName':'e'")
        let providers = "\(tagging) Get# AddClientIDTo# RemoveClientIDFrom# Update#Thumbprint Delete#"
        add(
            providers.replacing("#", with: "OpenIDConnectProvider"),
            byARN("oidc-provider/e.example"),
            "'OpenIDConnectProviderArn':'@'"
        )
        add("CreateOpenIDConnectProvider", .init(arn: "\(prefix)oidc-provider/e.example"), "'Url':'https://e.example'")
        add(
            "ListUsers ListGroups ListRoles ListPolicies ListOpenIDConnectProviders ListVirtualMFADevices",
            .init(arn: "*"),
            "'MaxItems':1"
        )
        return rows
    }
}

extension DenyScene {
    /// Creates an entity `e` of each kind, and returns the id of the user's key.
    fileprivate func createIAMEntities() -> String {
        let tags = "'Tags':[{'Key':'env','Value':'prod'}]"
        let document = { (fields: String) in
            "{'Statement':{'Effect':'Allow','Action':'*',\(fields)}}".replacing("'", with: #"\'"#)
        }
        let trust = document("'Principal':{'AWS':'\(Self.account)'}")
        for noun in ["User", "Group", "Role"] {
            root("iam:Create\(noun)", "'\(noun)Name':'e','Path':'/team/','AssumeRolePolicyDocument':'\(trust)',\(tags)")
        }
        root("iam:CreatePolicy", "'PolicyName':'e','PolicyDocument':'\(document("'Resource':'*'"))',\(tags)")
        root("iam:CreateOpenIDConnectProvider", "'Url':'https://e.example',\(tags)")
        return root("iam:CreateAccessKey", "'UserName':'e'")["AccessKey"]?.object?["AccessKeyId"]?.string ?? ""
    }
}
