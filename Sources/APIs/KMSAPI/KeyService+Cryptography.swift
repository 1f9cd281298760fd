import AWSWire
import Authorization
import EventModel
import KeyManagement
import SansIO
import ServiceHosting
import ServiceKit

/// The operations that use a key (spec: kms §2). No error quotes a plaintext.
extension KeyService {
    /// A key that the caller may use with a context.
    private struct Use {
        let address: ResourceKey
        let context: EncryptionContext
    }

    private static let maximumContextBytes: Int = 8_192
    private static let invalidCiphertext: AWSError = AWSError(
        .invalidCiphertext,
        "The ciphertext is corrupt, or was made with another encryption context."
    )

    func encrypt(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let plaintext = try blob("Plaintext", atMost: 4_096, call)
        var output = try seal(plaintext, use(name(in: "KeyId", call), for: "Encrypt", call))
        output.put("EncryptionAlgorithm", Self.algorithm)
        try finish(call, output, respond)
    }

    func decrypt(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let (address, plaintext) = try open(ciphertext(call), for: "Decrypt", call)
        let output: JSONObject = [
            "KeyId": .string(address.kmsARN), "Plaintext": .string(Base64.encode(plaintext)),
            "EncryptionAlgorithm": .string(Self.algorithm),
        ]
        try finish(call, output, respond)
    }

    func reEncrypt(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let (ciphertext, name) = (try ciphertext(call), try name(in: "DestinationKeyId", call))
        let isSame = catalog.target(of: name) == ciphertext.address(in: call.region)
        let conditions: ConditionValues = [("kms:ReEncryptOnSameKey", ["\(isSame)"])]
        let destination = try use(name, for: "ReEncryptTo", call, side: "Destination", conditions)
        let source = try open(ciphertext, for: "ReEncryptFrom", call, side: "Source", conditions)
        var output = try seal(source.plaintext, destination)
        output.put("SourceKeyId", source.address.kmsARN)
        output.put("SourceEncryptionAlgorithm", Self.algorithm)
        output.put("DestinationEncryptionAlgorithm", Self.algorithm)
        try finish(call, output, respond)
    }

    func generateDataKey(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let plaintext = try newDataKey(call)
        var output = try seal(plaintext, use(name(in: "KeyId", call), for: "GenerateDataKey", call))
        output.put("Plaintext", Base64.encode(plaintext))
        try finish(call, output, respond)
    }

    func generateWrappedDataKey(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let plaintext = try newDataKey(call)
        let use = try use(name(in: "KeyId", call), for: "GenerateDataKeyWithoutPlaintext", call)
        try finish(call, seal(plaintext, use), respond)
    }

    private func newDataKey(_ call: APICall) throws(AWSError) -> [UInt8] {
        var input = ConstraintChecker(call.input)
        let spec = input.string("KeySpec", oneOf: ["AES_256", "AES_128"])
        let count = input.integer("NumberOfBytes", range: 1...1_024)
        try input.finish()
        guard (spec == nil) != (count == nil) else {
            throw .validation("Please specify either number of bytes or key spec.")
        }
        guard let bytes = catalog.randomBytes(count ?? (spec == "AES_128" ? 16 : 32)) else {
            throw AWSError(.keyUnavailable, "This node cannot generate a data key.")
        }
        return bytes
    }

    /// Checks the use of a key. `side` is the prefix of the request's fields.
    private func use(
        _ name: ResourceKey,
        for action: String,
        _ call: APICall,
        side: String = "",
        _ conditions: ConditionValues = []
    ) throws(AWSError) -> Use {
        try refuse(["Recipient", "DryRunModifiers"], in: call)
        var input = ConstraintChecker(call.input)
        let algorithm = input.string("\(side)EncryptionAlgorithm", length: 1...64) ?? Self.algorithm
        let fields = input.object("\(side)EncryptionContext")?.members ?? []
        let pairs = fields.compactMap { field in field.value.string.map { (key: field.key, value: $0) } }
        if pairs.count < fields.count { input.mistyped("\(side)EncryptionContext", "a map of strings") }
        try input.finish()
        guard pairs.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count + 8 }) <= Self.maximumContextBytes else {
            throw .validation("An encryption context can have at most \(Self.maximumContextBytes) bytes.")
        }
        let context = EncryptionContext(pairs)
        let (address, key) = try key(name, for: action, call, context: context.conditionKeys + conditions)
        try key.requireEnabled(address)
        guard algorithm == Self.algorithm else {
            throw AWSError(.invalidKeyUsage, "Algorithm \(algorithm) is incompatible with key spec \(Self.algorithm).")
        }
        return Use(address: address, context: context)
    }

    private func seal(_ plaintext: [UInt8], _ use: Use) throws(AWSError) -> JSONObject {
        guard let ciphertext = catalog.encrypt(plaintext, under: use.address, context: use.context) else {
            throw AWSError(.keyUnavailable, "This node cannot encrypt with \(use.address.kmsARN).")
        }
        return ["KeyId": .string(use.address.kmsARN), "CiphertextBlob": .string(Base64.encode(ciphertext.bytes))]
    }

    private func open(
        _ ciphertext: KeyCiphertext,
        for action: String,
        _ call: APICall,
        side: String = "",
        _ conditions: ConditionValues = []
    ) throws(AWSError) -> (address: ResourceKey, plaintext: [UInt8]) {
        let address = ciphertext.address(in: call.region)
        let name = call.input["\(side)KeyId"]?.isNull == false ? try name(in: "\(side)KeyId", call) : address
        let use = try use(name, for: action, call, side: side, conditions)
        guard use.address == address else {
            throw AWSError(.incorrectKey, "The ciphertext was not made with \(use.address.kmsARN).")
        }
        guard let plaintext = catalog.decrypt(ciphertext, under: address, context: use.context) else {
            throw Self.invalidCiphertext
        }
        return (address, plaintext)
    }

    private func ciphertext(_ call: APICall) throws(AWSError) -> KeyCiphertext {
        guard let ciphertext = KeyCiphertext(try blob("CiphertextBlob", atMost: 6_144, call)) else {
            throw Self.invalidCiphertext
        }
        return ciphertext
    }

    private func blob(_ field: String, atMost limit: Int, _ call: APICall) throws(AWSError) -> [UInt8] {
        let text = Array((call.input[field]?.string ?? "").utf8)
        guard text.count <= 2 * limit, let bytes = Base64.decode(text.span), (1...limit).contains(bytes.count) else {
            throw .validation("\(field) must be the Base64 form of 1 to \(limit) bytes.")
        }
        return bytes
    }

    private func finish(_ call: APICall, _ output: JSONObject, _ respond: Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let isDryRun = input.bool("DryRun") ?? false
        try input.finish()
        guard !isDryRun else {
            throw AWSError(.dryRun, "The request would have succeeded, but the DryRun option is set.")
        }
        respond(.success(output))
    }
}
