/// Bytes in order. Its memory is proportional to its content, however small the pieces are.
struct ByteQueue {
    private var bytes: [UInt8] = []
    private var start: Int = 0

    var count: Int { bytes.count - start }

    mutating func append(_ more: [UInt8]) {
        if bytes.isEmpty { bytes = more } else { bytes.append(contentsOf: more) }
    }

    /// Removes and returns up to `limit` bytes.
    mutating func take(_ limit: Int) -> [UInt8] {
        let end = start + min(limit, count)
        let taken = Array(bytes[start..<end])
        start = end
        if start > count { (bytes, start) = (Array(bytes[start...]), 0) }
        return taken
    }
}
