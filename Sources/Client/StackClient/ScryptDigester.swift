import COpenSSL
import Stacks

/// Digests secrets with scrypt, so that guessing one from a stack's record takes 16 MiB and tens of milliseconds for each attempt.
///
/// Records keep these digests: with other costs, every resource with a secret would be updated once.
final class ScryptDigester: SecretDigester {
    private static let cost: UInt64 = 1 << 14
    private static let blockSize: UInt64 = 8

    func digest(of secret: [UInt8], salt: [UInt8]) -> [UInt8] {
        let password: [CChar] = secret.map { CChar(truncatingIfNeeded: $0) }
        var digest: [UInt8] = [UInt8](repeating: 0, count: 32)
        let done: Int32 = EVP_PBE_scrypt(
            password,
            password.count,
            salt,
            salt.count,
            Self.cost,
            Self.blockSize,
            1,
            0,
            &digest,
            32
        )
        precondition(done == 1, "OpenSSL cannot compute scrypt")
        return digest
    }
}
