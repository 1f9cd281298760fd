import CNghttp2
import Glibc
import SansIO

/// Caches the Swift strings of recent header fields, so that most fields of a message need no decoding and no allocation.
///
/// Names: when the other side refers to a name in the compression table, nghttp2 passes the same reference-counted buffer
/// each time, so the buffer's address identifies the name. Each entry holds a reference to its buffer. Therefore the address
/// cannot be used for another name while the entry exists.
///
/// Values: most fields have the same value as the last time, which a comparison of the bytes finds out.
final class HeaderStringCache {
    private struct Entry {
        var buffer: OpaquePointer?
        var name = ""
        var value = ""
    }

    private static let bits: UInt64 = 5
    private static let size = 1 << Int(bits)
    /// Longer strings are rarely sent twice, and would allow a peer to occupy memory.
    private static let longest = 512
    /// Owned by this object and always initialised. Raw memory instead of an array, because every field of every message uses
    /// it. The last entry is for names that are too long to keep.
    private let entries: UnsafeMutablePointer<Entry>
    /// The allocator of nghttp2's buffers, which must live as long as the entries.
    private let memory: SessionMemory

    init(_ memory: SessionMemory) {
        self.memory = memory
        entries = .allocate(capacity: Self.size + 1)
        entries.initialize(repeating: Entry(), count: Self.size + 1)
    }

    deinit {
        for index in 0..<Self.size {
            if let buffer = entries[index].buffer { nghttp2_rcbuf_decref(buffer) }
        }
        entries.deinitialize(count: Self.size + 1)
        entries.deallocate()
    }

    /// A field's name and value as strings; a value that is not UTF-8 is read as Latin-1.
    func field(_ name: OpaquePointer, _ value: OpaquePointer) -> HTTPField {
        let entry = entry(name)
        let text = self.text(value, entry)
        let bytes: UnsafeBufferPointer<UInt8> = Self.bytes(value)
        // Only a value that was read as Latin-1 has grown.
        guard text.utf8.count == bytes.count else { return HTTPField(entry.pointee.name, bytes: bytes.span) }
        return HTTPField(entry.pointee.name, text)
    }

    /// A field's value alone.
    func value(_ value: OpaquePointer, of name: OpaquePointer) -> String {
        text(value, entry(name))
    }

    private func entry(_ name: OpaquePointer) -> UnsafeMutablePointer<Entry> {
        // Addresses are multiples of 8 and close together; multiplying by the golden ratio spreads them over the top bits.
        let spread = UInt64(UInt(bitPattern: name)) &* 0x9E37_79B9_7F4A_7C15
        let entry = entries + Int(spread >> (64 - Self.bits))
        return entry.pointee.buffer == name ? entry : newEntry(name, entry)
    }

    private func newEntry(_ name: OpaquePointer, _ place: UnsafeMutablePointer<Entry>) -> UnsafeMutablePointer<Entry> {
        let bytes = Self.bytes(name)
        let text = String(decoding: bytes, as: UTF8.self)
        guard bytes.count <= Self.longest else {
            let last = entries + Self.size
            last.pointee = Entry(name: text)
            return last
        }
        nghttp2_rcbuf_incref(name)
        if let former = place.pointee.buffer { nghttp2_rcbuf_decref(former) }
        place.pointee = Entry(buffer: name, name: text)
        return place
    }

    private func text(_ value: OpaquePointer, _ entry: UnsafeMutablePointer<Entry>) -> String {
        let bytes = Self.bytes(value)
        let isSame = entry.pointee.value.withUTF8 { former in
            guard former.count == bytes.count else { return false }
            guard let left = former.baseAddress, let right = bytes.baseAddress else { return true }
            return memcmp(left, right, bytes.count) == 0
        }
        if isSame { return entry.pointee.value }
        let text = String(utf8OrLatin1: bytes.span)
        if bytes.count <= Self.longest { entry.pointee.value = text }
        return text
    }

    private static func bytes(_ buffer: OpaquePointer) -> UnsafeBufferPointer<UInt8> {
        let bytes = nghttp2_rcbuf_get_buf(buffer)
        return UnsafeBufferPointer(start: bytes.base, count: bytes.len)
    }
}
