import COpenSSL

extension PEMText {
    /// Reads the first object of a text.
    static func read(_ text: String, _ read: (OpaquePointer) -> OpaquePointer?) -> OpaquePointer? {
        ERR_clear_error()
        return Array(text.utf8).withUnsafeBytes { bytes in
            guard let bio = busbar_BIO_new_memory(bytes.baseAddress, bytes.count) else { return nil }
            defer { BIO_free(bio) }
            return read(bio)
        }
    }

    /// The output of one of OpenSSL's writers; nil if it fails.
    static func write(_ write: (OpaquePointer) -> Int32) -> String? {
        guard let bio = BIO_new(BIO_s_mem()) else { return nil }
        defer { BIO_free(bio) }
        guard write(bio) == 1 else { return nil }
        var bytes: UnsafeMutablePointer<CChar>?
        let count = busbar_BIO_memory(bio, &bytes)
        return String(decoding: UnsafeRawBufferPointer(start: bytes, count: count), as: UTF8.self)
    }
}

extension X509Certificate {
    package var pem: String { PEMText.write { PEM_write_bio_X509($0, pointer) } ?? "" }

    /// The certificates in PEM text, at least one. `name` stands for the text in an error.
    package static func parse(_ pem: String, name: String) throws(TLSError) -> [X509Certificate] {
        try parse(pem: Array(pem.utf8), file: name)
    }
}
