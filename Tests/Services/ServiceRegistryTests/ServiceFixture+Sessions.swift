import Assembly
import ServiceKit

@testable import Sessions

extension ServiceFixture {
    static let sessionKeys = Self(evidence: "role/job") {
        let trust = #"{"Statement":{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"AWS":"\#($0.account)"}}}"#
        try $0.call("iam", "Action=CreateRole&RoleName=job&AssumeRolePolicyDocument=\(trust)")
        try $0.call("sts", "Action=AssumeRole&RoleSessionName=job&RoleArn=arn:aws:iam::\($0.account):role/job")
    } read: {
        let keys = $0.host.parts.sessions.keys
        return keys.table.keys(of: $0.account).compactMap(keys.ring).map { "\($0.roleARN) \($0.keys)" }.joined()
    }
}
