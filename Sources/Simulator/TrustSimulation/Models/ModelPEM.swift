/// The kinds of PEM blocks. In the model, the body of a block is one short line.
enum ModelPEM: String {
    case certificate = "CERTIFICATE"
    case list = "X509 CRL"
    case request = "CERTIFICATE REQUEST"
    case key = "PRIVATE KEY"

    func text(_ body: String) -> String { "-----BEGIN \(rawValue)-----\n\(body)\n-----END \(rawValue)-----\n" }

    /// The bodies of the blocks of this kind. It is the hottest loop of a run, so it avoids generic code, which is slow in a debug build.
    func bodies(in text: String) -> [String] {
        var text: String = text
        // The labels differ in length.
        let headerBytes: Int = "-----BEGIN -----".utf8.count + rawValue.utf8.count
        return text.withUTF8 { bytes in
            guard let base = bytes.baseAddress else { return [] }
            let count: Int = bytes.count
            var found: [String] = []
            var start: Int = 0
            var isBody: Bool = false
            while start < count {
                var end: Int = start
                while end < count, base[end] != 0x0A { end += 1 }
                if isBody {
                    let line: UnsafeBufferPointer<UInt8> = UnsafeBufferPointer(start: base + start, count: end - start)
                    found.append(String(decoding: line, as: UTF8.self))
                }
                isBody = end - start == headerBytes && base[start] == 0x2D && base[start + 5] == 0x42
                start = end + 1
            }
            return found
        }
    }
}
