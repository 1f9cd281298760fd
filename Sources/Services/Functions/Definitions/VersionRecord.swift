import EventModel
import Router
import ServiceKit
import StorePorts

/// A published version in the catalog.
struct VersionRecord: CatalogRecord {
    static let prefix: String = "function-version/"
    static let restoration: Restoration = .goesBack

    let address: FunctionAddress
    let number: Int
    /// Nil removes the version.
    let version: FunctionVersion?

    var path: [String] { [address.region, address.account.description, address.name, String(number)] }
    var value: JSONValue? { version?.json }
    var owner: AccountID? { address.account }

    func apply(to state: inout CatalogState) {
        state.update(VersionSection.self) { section in
            section.versions[address, default: [:]][number] = version
            if section.versions[address]?.isEmpty == true { section.versions[address] = nil }
        }
    }
}

extension VersionRecord {
    init?(path: [String], object: JSONObject) {
        guard path.count == 4, let account = AccountID(path[1]), let number = FunctionVersion.number(path[3]),
            let version = FunctionVersion(object)
        else { return nil }
        let address = FunctionAddress(region: path[0], account: account, name: path[2])
        self.init(address: address, number: number, version: version)
    }
}

private struct VersionSection: CatalogSection {
    var versions: [FunctionAddress: [Int: FunctionVersion]] = [:]
}

extension CatalogState {
    /// The published versions of a function.
    package func versions(of function: FunctionAddress) -> [Int: FunctionVersion] {
        section(VersionSection.self).versions[function] ?? [:]
    }

    /// The version that a reference names; nil if there is none, or the function has no code. A request ID chooses between the
    /// versions of a weighted alias.
    package func version(_ reference: FunctionReference, requestID: String? = nil) -> (
        name: String, version: FunctionVersion
    )? {
        guard let deployment = functions[reference.function]?.deployment else { return nil }
        var name = reference.qualifier ?? FunctionVersion.latest
        if let alias = deployment.aliases[name] { name = requestID.map(alias.version(for:)) ?? alias.version }
        if name == FunctionVersion.latest { return (name, deployment.latest) }
        return FunctionVersion.number(name).flatMap { versions(of: reference.function)[$0] }.map { (name, $0) }
    }

    /// Whether a deployed function lacks the version or alias. Any other function accepts all qualifiers.
    package func lacksQualifier(of reference: FunctionReference) -> Bool {
        reference.qualifier != nil && functions[reference.function]?.deployment != nil && version(reference) == nil
    }

    /// Whether the function exists, and accepts the qualifier.
    package func contains(_ reference: FunctionReference) -> Bool {
        functions[reference.function] != nil && !lacksQualifier(of: reference)
    }

    /// The roles of all versions of an account's functions.
    func functionRoles(of account: AccountID) -> [String] {
        var roles: Set<String> = []
        for (address, function) in functions where address.account == account {
            guard let latest = function.deployment?.latest else { continue }
            roles.formUnion([latest.role] + versions(of: address).values.map(\.role))
        }
        return roles.sorted()
    }

    /// The changes that delete a function with its versions.
    func removal(of address: FunctionAddress) -> [CatalogDelta] {
        versions(of: address).keys.sorted().map { .record(VersionRecord(address: address, number: $0, version: nil)) }
            + [.function(address, nil)]
    }
}
