import AWSWire
import Authorization
import EventModel
import KeyManagement
import SansIO
import ServiceHosting
import ServiceKit

/// Aliases (spec: kms §2). A change needs the permission on the alias and on each key that it affects.
extension KeyService {
    var aliasOperations: [DeclaredOperation] {
        let resolver = Resolver(
            ["alias", "key"],
            keys: Self.aliasedKeyAttributes,
            field: "AliasName",
            length: 1...256,
            pattern: .kmsKey,
            resolve: alias
        )
        let changing = { KeyOperation<Void>($0, on: resolver, audit: .change("AliasName TargetKeyId")) }
        return [
            changing("CreateAlias").run { [self] request, respond throws(AWSError) in
                try putAlias(request, isNew: true, respond)
            },
            changing("UpdateAlias").run { [self] request, respond throws(AWSError) in
                try putAlias(request, isNew: false, respond)
            },
            changing("DeleteAlias").run(deleteAlias),
            AWSOperation("ListAliases", on: .account, audit: .read, decode: Self.page(defaultLimit: 50)).returning(
                listAliases
            ),
        ]
    }

    /// The address of a key that a change affects, if the caller may do the action on it too.
    private func affected(_ found: Resolved<ResourceKey>, by action: String, _ access: CallAuthorizer) throws(AWSError)
        -> ResourceKey
    {
        try access.require("kms:\(action)", on: found.resource)
        try key(found.address)
        return found.address
    }

    private func putAlias(_ request: Request<ResourceKey, Void>, isNew: Bool, _ respond: @escaping Respond)
        throws(AWSError)
    {
        let (action, name, call) = (isNew ? "CreateAlias" : "UpdateAlias", request.address, request.call)
        let address = try affected(ownKey(in: "TargetKeyId", for: action, call), by: action, request.access)
        catalog.aliases.put(name) { [self] current throws(AWSError) in
            if !isNew {
                _ = try affected(catalog.resolve(name), by: action, request.access)
            } else if current != nil {
                throw AWSError(.alreadyExists, "An alias with the name \(name.kmsARN) already exists")
            }
            guard let target = catalog[address] else { throw .noSuchKey(address.kmsARN) }
            try target.requireNoDeletion(address)
            guard current?.keyID == address.name || catalog.aliasNames(of: address).count < KeyAlias.maximumPerKey
            else {
                throw AWSError(.limitExceeded, "A key can have at most \(KeyAlias.maximumPerKey) aliases.")
            }
            return KeyAlias(keyID: address.name, created: current?.created ?? call.now, modified: call.now)
        } completion: {
            respond($0.map { _ in nil })
        }
    }

    private func deleteAlias(_ request: Request<ResourceKey, Void>, _ respond: @escaping Respond) throws(AWSError) {
        let id = try affected(catalog.resolve(request.address), by: "DeleteAlias", request.access).name
        catalog.aliases.delete(request.address) { alias in
            alias.keyID == id
        } completion: {
            respond($0.map { _ in nil }.mapError { AWSError($0) })
        }
    }

    private func listAliases(_ request: Request<AccountID, Page>) throws(AWSError) -> JSONObject? {
        let (account, call) = (request.address, request.call)
        var names = catalog.aliases.names(of: account, region: call.region)
        if call.input["KeyId"]?.isNull == false {
            let address = try name(in: "KeyId", call)
            guard address.account == account, catalog[address] != nil else { throw .noSuchKey(address.kmsARN) }
            names = catalog.aliasNames(of: address)
        }
        return request.fields.output("Aliases", names) { name in
            let address = catalog.aliases.key(name, of: account, region: call.region)
            guard let alias = catalog.aliases[address] else { return nil }
            return [
                "AliasName": .string("alias/\(name)"), "AliasArn": .string(address.kmsARN),
                "TargetKeyId": .string(alias.keyID), "CreationDate": alias.created.jsonSeconds,
                "LastUpdatedDate": alias.modified.jsonSeconds,
            ]
        }
    }

    private func alias(_ text: String, _ call: APICall) throws(AWSError) -> Resolved<ResourceKey> {
        guard text.hasPrefix("alias/") else { throw .validation(#"Alias must start with the prefix "alias/"."#) }
        guard !text.contains(":"), text != "alias/", !text.hasPrefix("alias/aws/") else {
            let rule = "An alias is alias/NAME, with letters, digits, /, _ and -. The prefix alias/aws/ is reserved."
            throw AWSError(.invalidAliasName, rule)
        }
        let name = try name(in: "AliasName", call)
        return catalog.resolve(alias: name)
    }
}
