import Glibc
import HTTP2
import SansIO

/// Reads the answer of an HTTP/1.1 server to one request, in whatever parts its bytes come (RFC 9112).
struct AnswerReader {
    enum Fault: Error, Equatable {
        /// The bytes are no answer; the text says why.
        case invalid(String)
        /// The body is longer than the request allows.
        case tooLong
    }

    struct Limits {
        /// Bytes of the header, of the trailer, and of the line before each chunk.
        var headerBytes: Int
        var fields: Int
        var bodyBytes: Int
    }

    private enum Place: Equatable {
        case statusLine
        case header
        /// In a body whose length is known, with so many bytes to come.
        case body(Int)
        /// In a body that ends with the connection.
        case openBody
        case chunkSize
        case chunk(Int)
        case chunkEnd
        case trailer
        case end
    }

    /// What is known of the answer.
    private(set) var response = HTTPResponse(status: 0)
    /// Whether the connection ends after the answer.
    private(set) var closesAfter = false
    /// Whether a byte of the answer has come.
    private(set) var hasBegun = false
    private var place = Place.statusLine
    /// The beginning of a line whose end has not come.
    private var line: [UInt8] = []
    /// Bytes of the lines since the last part of the body.
    private var lineBytes = 0
    private var length: Int?
    /// The last coding that `transfer-encoding` names; nil without one.
    private var coding: String?
    /// The number of fields in the header so far.
    private var fields = 0
    private var fieldBytes: Int = 0
    /// The name of the latest field, if that decides where the answer ends.
    private var framing: String?
    private var keepsFields = true
    private let isHead: Bool
    private let needsFields: Bool
    private let limits: Limits

    /// Creates a reader. Without `needsFields`, a successful answer has no header fields.
    init(isHead: Bool, needsFields: Bool = true, limits: Limits) {
        self.isHead = isHead
        self.needsFields = needsFields
        self.limits = limits
    }

    var isComplete: Bool { place == .end }
    /// Whether the header of the final answer is complete.
    var hasHeader: Bool { place != .statusLine && place != .header }
    /// The memory of what has come.
    var bufferedBytes: Int { fieldBytes + line.count + response.body.count }

    /// Takes bytes up to the end of the answer.
    ///
    /// - Returns: how many bytes belong to the answer.
    mutating func take(_ bytes: UnsafeRawBufferPointer) throws(Fault) -> Int {
        var index = 0
        while index < bytes.count, !isComplete {
            hasBegun = true
            let rest = UnsafeRawBufferPointer(rebasing: bytes[index...])
            switch place {
            case .body(let missing):
                let count = min(missing, rest.count)
                try append(rest.prefix(count))
                place = count < missing ? .body(missing - count) : .end
                index += count
            case .chunk(let missing):
                let count = min(missing, rest.count)
                try append(rest.prefix(count))
                place = count < missing ? .chunk(missing - count) : .chunkEnd
                index += count
            case .openBody:
                try append(rest[...])
                index = bytes.count
            case .statusLine, .header, .chunkSize, .chunkEnd, .trailer, .end:
                index += try takeLine(rest)
            }
        }
        return index
    }

    /// Ends the answer with the connection.
    ///
    /// - Returns: false if something is missing.
    mutating func takeEnd() -> Bool {
        guard place == .openBody else { return false }
        place = .end
        return true
    }

    private mutating func append(_ bytes: Slice<UnsafeRawBufferPointer>) throws(Fault) {
        guard response.body.count + bytes.count <= limits.bodyBytes else { throw .tooLong }
        response.body.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes))
        lineBytes = 0
    }

    /// Takes a line, or its beginning; returns how many bytes that are.
    private mutating func takeLine(_ bytes: UnsafeRawBufferPointer) throws(Fault) -> Int {
        guard let start = bytes.baseAddress else { return 0 }
        let end = memchr(start, 0x0A, bytes.count).map { UnsafeRawPointer($0) - start }
        let count = end.map { $0 + 1 } ?? bytes.count
        lineBytes += count
        guard lineBytes <= limits.headerBytes else {
            throw .invalid("the header has more than \(limits.headerBytes) bytes")
        }
        guard let end else {
            line.append(contentsOf: bytes)
            return count
        }
        let part = UnsafeRawBufferPointer(rebasing: bytes[..<end])
        let problem: String?
        if line.isEmpty {
            problem = read(part)
        } else {
            let whole = line + part
            line = []
            problem = whole.withUnsafeBytes { read($0) }
        }
        if let problem { throw .invalid(problem) }
        if case .body(let length) = place, length > limits.bodyBytes { throw .tooLong }
        return count
    }

    /// Reads a whole line; returns what is wrong with it.
    private mutating func read(_ line: UnsafeRawBufferPointer) -> String? {
        let line = line.last == 0x0D ? UnsafeRawBufferPointer(rebasing: line.dropLast()) : line
        switch place {
        case .statusLine:
            return line.isEmpty ? nil : readStatus(line)
        case .header:
            return line.isEmpty ? endHeader() : readField(line)
        case .chunkSize:
            guard let size = Self.number(line.prefix { $0 != 0x3B && $0 != 0x20 && $0 != 0x09 }, radix: 16) else {
                return "a chunk has no valid size"
            }
            place = size == 0 ? .trailer : .chunk(size)
        case .chunkEnd:
            guard line.isEmpty else { return "a chunk is longer than its size" }
            place = .chunkSize
        case .trailer:
            if line.isEmpty { place = .end }
        case .body, .openBody, .chunk, .end:
            break
        }
        return nil
    }

    private mutating func readStatus(_ line: UnsafeRawBufferPointer) -> String? {
        let isVersion1 = line.count >= 12 && line.starts(with: "HTTP/1.".utf8) && line[8] == 0x20
        guard isVersion1, line.count == 12 || line[12] == 0x20, let status = Self.number(line[9..<12], radix: 10),
            status >= 100
        else { return "the response does not begin with a status line" }
        response = HTTPResponse(status: status)
        keepsFields = needsFields || status / 100 != 2
        (fields, framing) = (0, nil)
        closesAfter = line[7] == UInt8(ascii: "0")
        place = .header
        return nil
    }

    private mutating func readField(_ line: UnsafeRawBufferPointer) -> String? {
        if keepsFields { fieldBytes += line.count }
        // A value that goes on in the next line (RFC 9112 §5.2).
        if line[0] == 0x20 || line[0] == 0x09 {
            guard fields > 0 else { return "the header begins with white space" }
            // Such a field must be in one line.
            if let framing { return "the field \(framing) goes on in the next line" }
            if let last = response.headers.indices.last { response.headers[last].value += " " + Self.text(line[...]) }
            return nil
        }
        guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { return "a header field has no colon" }
        guard colon > 0, line[..<colon].allSatisfy(HeaderRules.isTokenByte) else {
            return "a header field has no valid name"
        }
        guard !line.contains(where: { $0 == 0 || $0 == 0x0D }) else { return "a header field has no valid value" }
        guard fields < limits.fields else { return "the header has more than \(limits.fields) fields" }
        fields += 1
        framing = nil
        // The names that decide where the answer ends have these lengths.
        guard keepsFields || colon == 10 || colon == 14 || colon == 17 else { return nil }
        if !keepsFields, colon == 14, Self.isLength(line[..<colon]) {
            framing = "content-length"
            return note(length: Self.number(Self.trimmed(line[(colon + 1)...]), radix: 10))
        }
        let name = String(unsafeUninitializedCapacity: colon) { bytes in
            for index in 0..<colon { bytes[index] = HeaderRules.lower(line[index]) }
            return colon
        }
        return note(HTTPField(name, Self.text(line[(colon + 1)...])))
    }

    private mutating func note(_ field: HTTPField) -> String? {
        if keepsFields { response.headers.append(field) }
        framing = field.name
        switch field.name {
        case "content-length":
            return note(length: Self.number(field.value.utf8, radix: 10))
        case "transfer-encoding":
            coding = Self.options(field.value).last
        case "connection":
            let options = Self.options(field.value)
            if options.contains("close") {
                closesAfter = true
            } else if options.contains("keep-alive") {
                closesAfter = false
            }
        default: framing = nil
        }
        return nil
    }

    private mutating func note(length number: Int?) -> String? {
        guard let number, length == nil || length == number else { return "the length of the body is not clear" }
        length = number
        return nil
    }

    /// Whether a name is `content-length`, which most answers have and which needs no text.
    private static func isLength(_ name: Slice<UnsafeRawBufferPointer>) -> Bool {
        let wanted: StaticString = "content-length"
        return wanted.withUTF8Buffer { name.elementsEqual($0) { HeaderRules.lower($0) == $1 } }
    }

    /// Decides where the body ends (RFC 9112 §6.3).
    private mutating func endHeader() -> String? {
        let status = response.status
        if (100..<200).contains(status), status != 101 {
            // The answer itself follows.
            (place, length, coding) = (.statusLine, nil, nil)
        } else if isHead || status == 101 || status == 204 || status == 304 {
            closesAfter = closesAfter || status == 101
            place = .end
        } else if let coding {
            guard length == nil else { return "the length of the body is not clear" }
            place = coding == "chunked" ? .chunkSize : .openBody
        } else if let length {
            place = length == 0 ? .end : .body(length)
        } else {
            place = .openBody
        }
        if place == .openBody { closesAfter = true }
        return nil
    }

    /// The options that a value lists, in lower case.
    private static func options(_ value: String) -> [String] {
        value.lowercased().split(separator: ",").map { $0.filter { $0 != " " && $0 != "\t" } }
    }

    /// The text of a value, without the white space around it.
    private static func text(_ bytes: Slice<UnsafeRawBufferPointer>) -> String {
        CombiningMarks.limited(String(decoding: UnsafeRawBufferPointer(rebasing: trimmed(bytes)), as: UTF8.self))
    }

    private static func trimmed(_ bytes: Slice<UnsafeRawBufferPointer>) -> Slice<UnsafeRawBufferPointer> {
        var bytes = bytes.drop { $0 == 0x20 || $0 == 0x09 }
        while let last = bytes.last, last == 0x20 || last == 0x09 { bytes.removeLast() }
        return bytes
    }

    /// A number of digits alone; nil if it is none, or too large.
    private static func number(_ digits: some Collection<UInt8>, radix: Int) -> Int? {
        guard !digits.isEmpty, digits.count <= 18 else { return nil }
        var number = 0
        for digit in digits {
            let value: UInt8
            switch digit {
            case 0x30...0x39: value = digit - 0x30
            case 0x41...0x46, 0x61...0x66: value = (digit | 0x20) - 0x61 + 10
            default: return nil
            }
            guard value < radix else { return nil }
            let (next, isTooLarge) = number.multipliedReportingOverflow(by: radix)
            guard !isTooLarge else { return nil }
            number = next + Int(value)
        }
        return number
    }
}
