import COpenSSL
import Glibc

extension X509Certificate {
    /// The serial number, big-endian.
    package var serial: [UInt8] { .init(asn1: X509_get0_serialNumber(pointer)) }

    /// The IP addresses among its subject alternative names, as text.
    package var ipAddresses: [String] {
        guard let names = busbar_subject_alternative_names(pointer) else { return [] }
        defer { GENERAL_NAMES_free(names) }
        return (0..<max(0, busbar_subject_alternative_name_count(names))).compactMap { index in
            let name = OPENSSL_sk_value(names, index)?.assumingMemoryBound(to: GENERAL_NAME.self).pointee
            guard let name, name.type == GEN_IPADD else { return nil }
            let bytes = [UInt8](asn1: name.d.iPAddress)
            var text = [UInt8](repeating: 0, count: Int(INET6_ADDRSTRLEN))
            guard [4, 16].contains(bytes.count),
                inet_ntop(bytes.count == 4 ? AF_INET : AF_INET6, bytes, &text, socklen_t(INET6_ADDRSTRLEN)) != nil
            else { return nil }
            return String(decoding: text.prefix { $0 != 0 }, as: UTF8.self)
        }
    }

    /// Whether it may sign certificates and revocation lists.
    package var isAuthority: Bool {
        X509_check_ca(pointer) == 1 && X509_get_key_usage(pointer) & UInt32(KU_CRL_SIGN) != 0
    }

    /// Whether an authority has signed it. Validity and revocation are not checked.
    package func isSigned(by authority: X509Certificate) -> Bool {
        defer { ERR_clear_error() }
        return X509_check_issued(authority.pointer, pointer) == X509_V_OK
            && X509_verify(pointer, X509_get0_pubkey(authority.pointer)) == 1
    }

    /// The permitted subtrees of its name constraints (RFC 5280 §4.2.1.10).
    package var permittedNames: (uriHosts: [String], dnsNames: [String]) {
        guard let found = X509_get_ext_d2i(pointer, NID_name_constraints, nil, nil) else { return ([], []) }
        let constraints = found.assumingMemoryBound(to: NAME_CONSTRAINTS.self)
        defer { NAME_CONSTRAINTS_free(constraints) }
        let subtrees = constraints.pointee.permittedSubtrees
        func names(_ type: Int32) -> [String] {
            (0..<max(0, OPENSSL_sk_num(subtrees))).compactMap { index in
                let subtree = OPENSSL_sk_value(subtrees, index)?.assumingMemoryBound(to: GENERAL_SUBTREE.self)
                guard let name = subtree?.pointee.base?.pointee, name.type == type else { return nil }
                return String(decoding: [UInt8](asn1: name.d.ia5), as: UTF8.self)
            }
        }
        return (names(GEN_URI), names(GEN_DNS))
    }
}

extension X509RevocationList {
    var serials: [[UInt8]] {
        let entries = X509_CRL_get_REVOKED(pointer)
        return (0..<max(0, OPENSSL_sk_num(entries))).map {
            [UInt8](asn1: X509_REVOKED_get0_serialNumber(OpaquePointer(OPENSSL_sk_value(entries, $0))))
        }
    }
}

extension RevocationList {
    /// The revoked serial numbers, as ``X509Certificate/serial``.
    package var serials: [[UInt8]] { parsed.serials }

    /// Whether it names an authority as its issuer, and has its signature.
    package func isSigned(by authority: X509Certificate) -> Bool {
        defer { ERR_clear_error() }
        return parsed.isIssued(by: authority.pointer)
            && X509_CRL_verify(parsed.pointer, X509_get0_pubkey(authority.pointer)) == 1
    }
}

extension [UInt8] {
    init(asn1 value: UnsafePointer<ASN1_STRING>?) {
        self.init(UnsafeBufferPointer(start: ASN1_STRING_get0_data(value), count: Int(ASN1_STRING_length(value))))
    }
}
