import EventModel

/// The actions and condition keys that requests can have, to find the names in a policy that never occur.
///
/// A key that ends with `/` or `:` is a prefix, such as `aws:RequestTag/` or `kms:EncryptionContext:`.
public struct PolicyVocabulary: Sendable {
    /// The name of an action, key or prefix.
    struct Name: Sendable {
        let text: String
        let lowered: [UInt8]

        init(_ text: String) { (self.text, lowered) = (text, Bytes.lowercasedASCII(text)) }

        var service: String { String(decoding: lowered.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self) }
        var isPrefix: Bool { lowered.last == UInt8(ascii: "/") || lowered.last == UInt8(ascii: ":") }

        func covers(_ key: Name) -> Bool {
            isPrefix ? key.lowered.count > lowered.count && key.lowered.starts(with: lowered) : key.lowered == lowered
        }
    }

    struct Action: Sendable {
        let name: Name
        let keys: [Name]
    }

    /// The keys that follow from the ``Principal``.
    private static let principalKeys: [String] =
        ["aws:PrincipalTag/"]
        + [
            KnownConditionKey.principalARN, .principalAccount, .principalType, .userID, .username,
            .principalOrganizationID,
            .principalOrganizationPaths, .principalIsAWSService, .principalServiceName, .principalServiceNamesList,
        ].map(\.name)

    /// In the order of their names.
    let actions: [Action]
    let globalKeys: [Name]
    private let services: [String: [Name]]
    /// The global keys and those of all actions.
    private let allKeys: [Name]
    private let claims: [String]
    /// The services of which Busbar has only a part. Only a name that resembles one of its actions is a mistake there.
    public var partialServices: Set<String> = []

    /// Creates a vocabulary without actions, with which no name gets a warning.
    public init() { self.init(actions: [:], globalKeys: [], identityClaims: []) }

    /// Creates a vocabulary.
    ///
    /// - Parameters:
    ///   - actions: every action of the services that Busbar serves, as `service:Name`, with the keys that only some actions have.
    ///   - globalKeys: the keys that any action may have. Those that follow from the principal need not be listed.
    ///   - identityClaims: the claims of an OpenID Connect token that become keys `ISSUER:CLAIM`.
    public init(actions: [String: [String]], globalKeys: [String], identityClaims: [String]) {
        self.actions = actions.sorted { $0.key < $1.key }.map {
            Action(name: Name($0.key), keys: Set($0.value).sorted().map(Name.init))
        }
        self.globalKeys = (Self.principalKeys + globalKeys).map(Name.init)
        services = Dictionary(grouping: self.actions.map(\.name), by: \.service)
        allKeys = Set(Self.principalKeys + globalKeys + actions.values.joined()).sorted().map(Name.init)
        claims = identityClaims.map { $0.lowercased() }
    }

    /// The part of an action's name before the colon, in lower case.
    public static func service(of action: String) -> String { Name(action).service }

    /// Why no request has an action; nil for one that may exist.
    public func fault(inAction name: String) -> String? {
        warning(aboutAction: name).map(suggesting).flatMap { excuses($0) ? nil : $0.description }
    }

    /// Whether a warning is about an action that AWS may have.
    func excuses(_ warning: PolicyAdvice.Warning) -> Bool {
        guard case .unknownAction(let name, nil) = warning else { return false }
        return partialServices.contains(Name(name).service)
    }

    func serves(_ service: String) -> Bool { services[service] != nil }

    /// Whether some request has a key, other than as a claim.
    func supplies(_ key: Name) -> Bool { allKeys.contains { $0.covers(key) } }

    /// The issuer in a key of the form `ISSUER:CLAIM`, in lower case, if such keys exist for that claim.
    func issuer(of key: Name) -> String? {
        guard let colon = key.lowered.lastIndex(of: UInt8(ascii: ":")),
            claims.contains(String(decoding: key.lowered[(colon + 1)...], as: UTF8.self))
        else { return nil }
        return String(decoding: key.lowered[..<colon], as: UTF8.self)
    }

    func warning(aboutAction pattern: String) -> PolicyAdvice.Warning? {
        let name = Name(pattern)
        let service = name.service
        guard pattern.contains(":"), !service.contains(where: { "*?".contains($0) }) else { return nil }
        if ServiceAlias.meansEvents(service), serves("events") {
            return .unknownAction(pattern, meant: "events" + pattern.drop { $0 != ":" })
        }
        guard let names = services[service] else {
            // Short names of services resemble each other.
            let meant = services.keys.sorted().first {
                $0.utf8.count > 4 && abs($0.utf8.count - service.utf8.count) <= 1
                    && Suggestion.distance($0, service) == 1
            }
            return meant.map { .unknownAction(pattern, meant: $0 + pattern.drop { $0 != ":" }) }
        }
        let program = GlobProgram(
            PolicyDocument.tokens(String(decoding: name.lowered, as: UTF8.self), variables: false)
        )
        for name in names where program.matches(name.lowered.span) { return nil }
        return .unknownAction(pattern, meant: nil)
    }

    /// Adds the name that was probably meant.
    func suggesting(_ warning: PolicyAdvice.Warning) -> PolicyAdvice.Warning {
        switch warning {
        case .unknownAction(let name, nil):
            let (given, most) = (Name(name), partialServices.contains(Name(name).service) ? 2 : name.utf8.count / 3)
            let names = (services[given.service] ?? []).filter { abs($0.lowered.count - given.lowered.count) <= most }
            let meant = Self.closest(to: name, among: names)
            let isNear = meant.map { Suggestion.distance($0.lowercased(), name.lowercased()) <= most } ?? false
            return .unknownAction(name, meant: isNear ? meant : nil)
        case .unknownConditionKey(let key, let holds, let effect, nil):
            return .unknownConditionKey(key, holds: holds, effect: effect, meant: closestKey(to: key))
        default: return warning
        }
    }

    private func closestKey(to key: String) -> String? {
        // A key that AWS has is no misspelling.
        guard ConditionKey(key).known == nil else { return nil }
        if let slash = key.firstIndex(of: "/"), let meant = Self.closest(to: String(key[...slash]), among: allKeys) {
            return meant.hasSuffix("/") ? meant + key[slash...].dropFirst() : nil
        }
        return Self.closest(to: key, among: allKeys)
    }

    /// Compares the parts after the service, so that the shared beginning does not make all names look alike.
    private static func closest(to text: String, among names: [Name]) -> String? {
        guard text.utf8.count <= 128 else { return nil }
        let service = Name(text).service
        let tail = { (text: String) in String(text.drop { $0 != ":" }.dropFirst()) }
        let candidates = names.filter { $0.service == service }.map(\.text)
        return Suggestion.closest(to: tail(text), among: candidates.map(tail)).map { "\(service):\($0)" }
    }
}
