import AWSWire
import Authorization
import EventModel
import KeyManagement
import SansIO
import ServiceHosting
import ServiceKit

/// Aliases (spec: kms §2). A change needs the permission on the alias and on each key that it affects.
extension KeyService {
    func createAlias(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        try putAlias(call, isNew: true, respond)
    }

    func updateAlias(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        try putAlias(call, isNew: false, respond)
    }

    private func putAlias(_ call: APICall, isNew: Bool, _ respond: @escaping Respond) throws(AWSError) {
        let action = isNew ? "CreateAlias" : "UpdateAlias"
        let name = try alias(for: action, call)
        let address = try ownKey(for: action, call, field: "TargetKeyId").address
        catalog.aliases.put(name) { [self] current throws(AWSError) in
            if !isNew {
                _ = try key(name, for: action, call)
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

    func deleteAlias(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let name = try alias(for: "DeleteAlias", call)
        let id = try key(name, for: "DeleteAlias", call).address.name
        catalog.aliases.delete(name) { alias in
            alias.keyID == id
        } completion: {
            respond($0.map { _ in nil }.mapError { AWSError($0) })
        }
    }

    func listAliases(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let page = try KeyPage(call, defaultLimit: 50)
        try authorize(call, "ListAliases", on: call.anyResource)
        let account = call.caller.account
        var names = catalog.aliases.names(of: account, region: call.region)
        if call.input["KeyId"]?.isNull == false {
            let address = try name(in: "KeyId", call)
            guard address.account == account, catalog[address] != nil else { throw .noSuchKey(address.kmsARN) }
            names = catalog.aliasNames(of: address)
        }
        let output = page.output("Aliases", names) { name in
            let address = catalog.aliases.key(name, of: account, region: call.region)
            guard let alias = catalog.aliases[address] else { return nil }
            return .object([
                "AliasName": .string("alias/\(name)"), "AliasArn": .string(address.kmsARN),
                "TargetKeyId": .string(alias.keyID), "CreationDate": alias.created.jsonSeconds,
                "LastUpdatedDate": alias.modified.jsonSeconds,
            ])
        }
        respond(.success(output))
    }

    private func alias(for action: String, _ call: APICall) throws(AWSError) -> ResourceKey {
        var input = ConstraintChecker(call.input)
        let text = input.string("AliasName", required: true, length: 1...256, pattern: .kmsKey) ?? ""
        try input.finish()
        guard text.hasPrefix("alias/"), !text.contains(":"), text != "alias/", !text.hasPrefix("alias/aws/") else {
            let rule = "An alias is alias/NAME, with letters, digits, /, _ and -. The prefix alias/aws/ is reserved."
            throw AWSError(.invalidAliasName, rule)
        }
        let name = try name(in: "AliasName", call)
        try authorize(call, action, on: catalog.resource(name))
        return name
    }
}
