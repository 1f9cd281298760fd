import AWSWire
import Authorization
import EventModel
import KeyManagement
import Logs
import ServiceKit

/// Changing the key of a group (spec: logs §8).
extension LogService {
    var keyOperations: [DeclaredOperation] {
        let group: Resolver<StreamAddress> = resolver(takesIdentifier: true, in: "resourceIdentifier")
        return [
            AWSOperation("AssociateKmsKey", on: group, audit: .change("logGroupName resourceIdentifier kmsKeyId")) {
                $0.string("kmsKeyId", required: true, length: 1...256) ?? ""
            }.run(associateKey),
            AWSOperation("DisassociateKmsKey", on: group, audit: .change("logGroupName resourceIdentifier"))
                .run { [groups] in
                    groups.setKey(of: $0.address.group, to: nil, by: $0.call.keyUser, completion: Self.done($1))
                },
        ]
    }

    private func associateKey(_ request: Request<StreamAddress, String>, respond: @escaping Respond) throws(AWSError) {
        let group: ResourceKey = request.address.group
        let name: ResourceKey? = ResourceKey(
            keyIdentifier: request.fields,
            account: group.account,
            region: group.region
        )
        // Such an alias stands for the account's key, so it would be a way around a Deny of DisassociateKmsKey.
        if name?.isAliasOfAWS == true {
            throw .invalid("kmsKeyId must name a key of your own. To remove a key, call DisassociateKmsKey.")
        }
        groups.setKey(of: group, to: request.fields, by: request.call.keyUser, completion: Self.done(respond))
    }
}
