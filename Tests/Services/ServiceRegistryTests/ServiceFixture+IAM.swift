import Assembly
import EventModel
import ServiceKit

@testable import IAM

extension ServiceFixture {
    /// One row in each of IAM's tables. The evidence is a key whose secret can be decrypted.
    static let iam = Self(evidence: "secret of arn:") { client in
        let document = { (fields: String) in #"{"Statement":{"Effect":"Allow","Action":"*",\#(fields)}}"# }
        let trust = document(#""Principal":{"AWS":"arn:aws:iam::\#(client.account):user/ann"}"#)
        try client.putRule(target: client.arn("sqs", "q"), ",'RoleArn':'arn:aws:iam::\(client.account):role/old'")
        for action in [
            "CreateUser&UserName=ann", "CreateAccessKey&UserName=ann",
            "CreateRole&RoleName=r&AssumeRolePolicyDocument=\(trust)",
            "CreatePolicy&PolicyName=p&PolicyDocument=" + document(#""Resource":"*""#),
            "AttachRolePolicy&RoleName=r&PolicyArn=arn:aws:iam::\(client.account):policy/p",
            "CreateOpenIDConnectProvider&Url=https://ci.example.com",
        ] {
            try client.call("iam", "Action=\(action)")
        }
    } read: { client in
        let (store, account) = (client.host.parts.iam, client.account)
        let keys = store.identity(.user, named: "ann", in: account).map { store.keys(of: $0, in: account) } ?? []
        var lines = keys.compactMap { store.credential($0.id) }.map { "secret of \($0.userARN): \($0.secret)" }
        lines += store.placeholders.remaining(in: account) ?? ["any placeholder"]
        for action in ["ListRoles", "ListPolicies&Scope=Local", "ListOpenIDConnectProviders"] {
            lines.append(String(try client.send("iam", "Action=\(action)").body.split(separator: "<RequestId>")[0]))
        }
        return lines.joined(separator: "\n")
    }

    static let formerNames = Self(evidence: "user/ann") { client in
        for action in ["CreateUser", "DeleteUser"] { try client.call("iam", "Action=\(action)&UserName=Ann") }
    } read: {
        $0.host.parts.iam.history.table.names(of: $0.account).joined()
    }
}
