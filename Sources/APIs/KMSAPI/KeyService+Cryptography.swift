import AWSWire
import Authorization
import EventModel
import KeyManagement
import Router
import SansIO
import ServiceKit

/// The operations that use a key (spec: kms §2). No error quotes a plaintext.
extension KeyService {
    /// How a key is used.
    private struct Use {
        let context: EncryptionContext
        let algorithm: String
    }

    private static let contextKeys: [String] = [
        "kms:EncryptionContext:", "kms:EncryptionContextKeys", "kms:EncryptionAlgorithm",
    ]
    private static let sameKey: String = "kms:ReEncryptOnSameKey"
    private static let maximumContextBytes: Int = 8_192
    private static let invalidCiphertext: AWSError = AWSError(
        .invalidCiphertext,
        "The ciphertext is corrupt, or was made with another encryption context."
    )

    /// `part` is ``reEncryptSource`` as the service has it among its parts.
    func cryptography(reEncryptingFrom part: @escaping APIOperation) -> [DeclaredOperation] {
        let source = Resolver(["key"], keys: Self.aliasedKeyAttributes) { [self] call throws(AWSError) in
            try sourceKey(in: "KeyId", call)
        }
        return [
            usingKey("Encrypt", on: anyKey(in: "KeyId")) { input throws(AWSError) in
                try Self.blob("Plaintext", atMost: 4_096, &input)
            }
            .returning { [self] request throws(AWSError) in
                var output = try seal(request.fields.data, under: request.address, request.fields.use, idField: nil)
                output.put("EncryptionAlgorithm", Self.algorithm)
                return try finish(request.call, output)
            },
            usingKey("Decrypt", on: source, data: Self.ciphertext).returning { [self] request throws(AWSError) in
                let plaintext = try open(request.fields.data, under: request.address, request.fields.use, request.call)
                let output: JSONObject = [
                    "KeyId": .string(request.address.kmsARN), "Plaintext": .string(Base64.encode(plaintext)),
                    "EncryptionAlgorithm": .string(Self.algorithm),
                    "KeyMaterialId": .string(request.fields.data.materialID),
                ]
                return try finish(request.call, output)
            },
            reEncrypt(from: part), generating("GenerateDataKey", showsPlaintext: true),
            generating("GenerateDataKeyWithoutPlaintext", showsPlaintext: false),
        ]
    }

    /// Declares an operation that uses a key. `side` is the prefix of the request's fields.
    private func usingKey<Data>(
        _ name: String,
        action: String? = nil,
        on resolver: Resolver<ResourceKey>,
        side: String = "",
        data: @escaping (inout ConstraintChecker) throws(AWSError) -> Data
    ) -> KeyOperation<(data: Data, use: Use)> {
        KeyOperation<(data: Data, use: Use)>(name, action: action, on: resolver, audit: .data) {
            input throws(AWSError) in
            (try data(&input), try Self.use(side, &input))
        }
        .validating { [self] request throws(AWSError) in try refuse(["Recipient", "DryRunModifiers"], in: request.call)
        }
        .conditions(Self.contextKeys) { $0.fields.use.context.conditionKeys }
        .checking { [self] request throws(AWSError) in try check(request.fields.use, of: request.address) }
        .ignoring([.grantTokens])
    }

    /// The first half of ReEncrypt, for keys in two cells. The caller's cell passes its plaintext on to the second key.
    var reEncryptSource: DeclaredOperation {
        let source = Resolver(["key"], keys: Self.aliasedKeyAttributes) { [self] call throws(AWSError) in
            try sourceKey(in: "SourceKeyId", call)
        }
        return usingKey("ReEncryptFrom", on: source, side: "Source", data: Self.ciphertext)
            .condition(Self.sameKey) { _ in "false" }
            .returning { [self] request throws(AWSError) in
                let plaintext = try open(request.fields.data, under: request.address, request.fields.use, request.call)
                return ["Plaintext": .string(Base64.encode(plaintext))]
            }
    }

    /// Whether no cell is known to serve both keys of a ReEncrypt.
    private func isDivided(_ request: Request<ResourceKey, (data: KeyCiphertext, use: Use)>) -> Bool {
        let source: AccountID = request.fields.data.address(in: request.call.region).account
        let destination: AccountID = request.address.account
        return source != destination && (request.isOutOfReach(source) || request.isOutOfReach(destination))
    }

    private func reEncrypt(from part: @escaping APIOperation) -> DeclaredOperation {
        func isSame(_ request: Request<ResourceKey, (data: KeyCiphertext, use: Use)>) -> String {
            // Nothing proves that the plaintext in a note comes from the ciphertext.
            "\(request.call.note == nil && request.address == request.fields.data.address(in: request.call.region))"
        }
        let from = DeclaredAction(
            "kms:ReEncryptFrom",
            on: ["key"],
            keys: Self.aliasedKeyAttributes + Self.contextKeys + [Self.sameKey]
        )
        return usingKey(
            "ReEncrypt",
            action: "ReEncryptTo",
            on: anyKey(in: "DestinationKeyId"),
            side: "Destination",
            data: Self.ciphertext
        )
        .condition(Self.sameKey, isSame)
        .inCallerCell(alsoIf: isDivided) { [self] request, send, respond in
            guard isDivided(request) else { return send(nil, respond) }
            part(request.call.with(input: request.call.input)) { result in
                guard case .success(let opened) = result else { return respond(result) }
                send(opened ?? [:], respond)
            }
        }
        .checking(from)
        .returning { [self] request throws(AWSError) in
            let plaintext: [UInt8]
            if let opened = request.call.note {
                var input: ConstraintChecker = ConstraintChecker(opened)
                plaintext = try Self.blob("Plaintext", atMost: 4_096, &input)
            } else {
                var input = ConstraintChecker(request.call.input)
                let (source, use) = (try sourceKey(in: "SourceKeyId", request.call), try Self.use("Source", &input))
                let conditions = use.context.conditionKeys + [(Self.sameKey, [isSame(request)])]
                try request.access.require(from.name, on: source.resource, conditions: conditions)
                try check(use, of: source.address)
                plaintext = try open(request.fields.data, under: source.address, use, request.call)
            }
            var output = try seal(
                plaintext,
                under: request.address,
                request.fields.use,
                idField: "DestinationKeyMaterialId"
            )
            output.put("SourceKeyMaterialId", request.fields.data.materialID)
            output.put("SourceKeyId", request.fields.data.address(in: request.call.region).kmsARN)
            output.put("SourceEncryptionAlgorithm", Self.algorithm)
            output.put("DestinationEncryptionAlgorithm", Self.algorithm)
            return try finish(request.call, output)
        }
    }

    private func generating(_ name: String, showsPlaintext: Bool) -> DeclaredOperation {
        usingKey(name, on: anyKey(in: "KeyId"), data: Self.dataKeyBytes).returning { [self] request throws(AWSError) in
            guard let plaintext = catalog.randomBytes(request.fields.data) else {
                throw AWSError(.keyUnavailable, "This node cannot generate a data key.")
            }
            var output = try seal(plaintext, under: request.address, request.fields.use, idField: "KeyMaterialId")
            if showsPlaintext { output.put("Plaintext", Base64.encode(plaintext)) }
            return try finish(request.call, output)
        }
    }

    /// The key that a field names, or else the one that made the ciphertext.
    private func sourceKey(in field: String, _ call: APICall) throws(AWSError) -> Resolved<ResourceKey> {
        if call.input[field]?.isNull == false { return catalog.resolve(try name(in: field, call)) }
        var input = ConstraintChecker(call.input)
        return catalog.resolve(try Self.ciphertext(&input).address(in: call.region))
    }

    private static func dataKeyBytes(_ input: inout ConstraintChecker) throws(AWSError) -> Int {
        let spec = input.string("KeySpec", oneOf: ["AES_256", "AES_128"])
        let count = input.integer("NumberOfBytes", range: 1...1_024)
        try input.finish()
        guard (spec == nil) != (count == nil) else {
            throw .validation("Please specify either number of bytes or key spec.")
        }
        return count ?? (spec == "AES_128" ? 16 : 32)
    }

    private static func use(_ side: String, _ input: inout ConstraintChecker) throws(AWSError) -> Use {
        let algorithm = input.string("\(side)EncryptionAlgorithm", length: 1...64) ?? Self.algorithm
        let fields = input.object("\(side)EncryptionContext")?.members ?? []
        let pairs = fields.compactMap { field in field.value.string.map { (key: field.key, value: $0) } }
        if pairs.count < fields.count { input.mistyped("\(side)EncryptionContext", "a map of strings") }
        try input.finish()
        guard pairs.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count + 8 }) <= Self.maximumContextBytes else {
            throw .validation("An encryption context can have at most \(Self.maximumContextBytes) bytes.")
        }
        return Use(context: EncryptionContext(pairs), algorithm: algorithm)
    }

    private func check(_ use: Use, of address: ResourceKey) throws(AWSError) {
        try key(address).requireEnabled(address)
        guard use.algorithm == Self.algorithm else {
            throw AWSError(
                .invalidKeyUsage,
                "Algorithm \(use.algorithm) is incompatible with key spec \(Self.algorithm)."
            )
        }
    }

    /// `idField` is the field of the response that names the key's material.
    private func seal(_ plaintext: [UInt8], under address: ResourceKey, _ use: Use, idField: String?) throws(AWSError)
        -> JSONObject
    {
        guard let ciphertext = catalog.encrypt(plaintext, under: address, context: use.context) else {
            throw AWSError(.keyUnavailable, "This node cannot encrypt with \(address.kmsARN).")
        }
        var output: JSONObject = [
            "KeyId": .string(address.kmsARN), "CiphertextBlob": .string(Base64.encode(ciphertext.bytes)),
        ]
        if let idField { output.put(idField, ciphertext.materialID) }
        return output
    }

    private func open(_ ciphertext: KeyCiphertext, under address: ResourceKey, _ use: Use, _ call: APICall)
        throws(AWSError) -> [UInt8]
    {
        guard address == ciphertext.address(in: call.region) else {
            throw AWSError(.incorrectKey, "The ciphertext was not made with \(address.kmsARN).")
        }
        guard let plaintext = catalog.decrypt(ciphertext, under: address, context: use.context) else {
            throw Self.invalidCiphertext
        }
        return plaintext
    }

    private static func ciphertext(_ input: inout ConstraintChecker) throws(AWSError) -> KeyCiphertext {
        guard let ciphertext = KeyCiphertext(try blob("CiphertextBlob", atMost: 6_144, &input)) else {
            throw Self.invalidCiphertext
        }
        return ciphertext
    }

    private static func blob(_ field: String, atMost limit: Int, _ input: inout ConstraintChecker) throws(AWSError)
        -> [UInt8]
    {
        let text = Array((input.string(field) ?? "").utf8)
        guard text.count <= 2 * limit, let bytes = Base64.decode(text.span), (1...limit).contains(bytes.count) else {
            throw .validation("\(field) must be the Base64 form of 1 to \(limit) bytes.")
        }
        return bytes
    }

    private func finish(_ call: APICall, _ output: JSONObject) throws(AWSError) -> JSONObject {
        var input = ConstraintChecker(call.input)
        let isDryRun = input.bool("DryRun") ?? false
        try input.finish()
        guard !isDryRun else {
            throw AWSError(.dryRun, "The request would have succeeded, but the DryRun option is set.")
        }
        return output
    }
}
