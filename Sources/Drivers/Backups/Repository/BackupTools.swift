import SansIO

/// The libraries with which a repository makes and reads its objects.
package struct BackupTools: Sendable {
    package let cipher: any CipherPort
    package let compressor: any CompressionPort
    package let sealer: PublicKeySealer

    package init(cipher: any CipherPort, compressor: any CompressionPort, agreement: any KeyAgreementPort) {
        self.cipher = cipher
        self.compressor = compressor
        sealer = PublicKeySealer(agreement: agreement, cipher: cipher)
    }
}
