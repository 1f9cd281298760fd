import COpenSSL
import InputFiles

/// The PEM files with a node's certificate and the authorities that it trusts.
public struct CertificateFiles: Sendable, Hashable {
    /// The certificate, leaf first, then intermediates. Nil only for a client without one.
    public var certificateChainFile: String?
    /// The leaf's private key. Nil only for a client without a certificate.
    public var privateKeyFile: String?
    /// The trusted authorities. A file may hold several, as during a change of authority. Empty when nobody is verified.
    public var authorityFiles: [String]
    /// Revocation lists; a file may hold several.
    public var revocationListFiles: [String]

    /// Creates a value without reading the files.
    public init(
        certificateChainFile: String?,
        privateKeyFile: String?,
        authorityFiles: [String] = [],
        revocationListFiles: [String] = []
    ) {
        self.certificateChainFile = certificateChainFile
        self.privateKeyFile = privateKeyFile
        self.authorityFiles = authorityFiles
        self.revocationListFiles = revocationListFiles
    }

    /// Every path, in a fixed order.
    var paths: [String] {
        [certificateChainFile, privateKeyFile].compactMap { $0 } + authorityFiles + revocationListFiles
    }
}

/// The contents of the files.
struct CertificateFileContents: Equatable {
    var bytes: [String: [UInt8]] = [:]

    /// Reads every file.
    ///
    /// - Throws: ``TLSError`` naming the file that cannot be read.
    static func read(_ files: CertificateFiles) throws(TLSError) -> CertificateFileContents {
        let found = readable(files)
        if let failure = found.failure { throw failure }
        return found.contents
    }

    /// Reads the files that can be read, and returns the error of the first one that cannot.
    static func readable(_ files: CertificateFiles) -> (contents: CertificateFileContents, failure: TLSError?) {
        var contents = CertificateFileContents()
        var failure: TLSError?
        for path in files.paths where contents.bytes[path] == nil {
            do throws(TLSError) {
                contents.bytes[path] = try read(path)
            } catch {
                failure = failure ?? error
            }
        }
        return (contents, failure)
    }

    private static func read(_ path: String) throws(TLSError) -> [UInt8] {
        do throws(InputFailure) {
            let bytes: [UInt8] = try FileSnapshot.read(path) { path throws(InputFailure) in
                try InputFile.bytes(at: path, limit: .document)
            }
            // OpenSSL finds no PEM header behind a byte-order mark, or in UTF-16.
            return try InputText.utf8(bytes)
        } catch {
            throw TLSError(operation: "reading \(path)", reason: error.description)
        }
    }
}

/// The parsed contents of the files.
///
/// `@unchecked Sendable`: nothing changes after `init`, and OpenSSL allows several threads to use a private key.
final class TLSMaterial: @unchecked Sendable {
    let files: CertificateFiles
    /// Leaf first; empty for a client without a certificate.
    let chain: [X509Certificate]
    /// The `EVP_PKEY`; nil without a certificate.
    let privateKey: OpaquePointer?
    let authorities: [X509Certificate]
    /// The lists in force, and those of the files.
    let revocationLists: [X509RevocationList]
    let ownRevocationLists: [X509RevocationList]

    /// Parses the contents, and checks that the key belongs to the leaf.
    ///
    /// - Throws: ``TLSError`` naming the file that is not usable.
    init(
        _ files: CertificateFiles,
        _ contents: CertificateFileContents,
        shared: [RevocationList] = [],
        trusting parsed: [X509Certificate] = []
    ) throws(TLSError) {
        self.files = files
        var authorities = parsed
        for file in files.authorityFiles {
            authorities += try X509Certificate.parse(pem: contents.bytes[file] ?? [], file: file)
        }
        self.authorities = authorities
        var lists: [X509RevocationList] = []
        for file in files.revocationListFiles {
            lists += try X509RevocationList.parse(pem: contents.bytes[file] ?? [], file: file)
        }
        ownRevocationLists = lists
        revocationLists = RevocationList.latest(own: lists, shared: shared, authorities: authorities)
        switch (files.certificateChainFile, files.privateKeyFile) {
        case (nil, nil):
            chain = []
            privateKey = nil
        case (let chainFile?, let keyFile?):
            chain = try X509Certificate.parse(pem: contents.bytes[chainFile] ?? [], file: chainFile)
            privateKey = try Self.parseKey(contents.bytes[keyFile] ?? [], file: keyFile)
            ERR_clear_error()
            let owner = chain.firstIndex { X509_check_private_key($0.pointer, privateKey) == 1 }
            ERR_clear_error()
            guard let owner else {
                let reason = "not the key of the certificate"
                throw TLSError(operation: "private key \(keyFile) for \(chainFile)", reason: reason)
            }
            guard owner == 0 else {
                let reason =
                    "certificate \(owner + 1) belongs to the private key, and must be the first one of the file"
                throw TLSError(operation: "reading \(chainFile)", reason: reason)
            }
        default:
            throw TLSError(operation: "certificate", reason: "a certificate chain and a private key are needed")
        }
    }

    deinit { EVP_PKEY_free(privateKey) }

    private static func parseKey(_ pem: [UInt8], file: String) throws(TLSError) -> OpaquePointer {
        ERR_clear_error()
        let key = pem.withUnsafeBytes { bytes -> OpaquePointer? in
            guard let bio = busbar_BIO_new_memory(bytes.baseAddress, bytes.count) else { return nil }
            defer { BIO_free(bio) }
            return PEM_read_bio_PrivateKey(bio, nil, PEMText.noPassword, nil)
        }
        guard let key else {
            var error = TLSError.fromQueue("private key \(file)")
            error.reason = PEMFault.reason(pem, .privateKey) ?? error.reason
            throw error
        }
        return key
    }
}
