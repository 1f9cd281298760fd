import CPCRE2

/// A pattern that PCRE2 has compiled, with the options that bring it closest to JavaScript's.
///
/// PCRE2 calls back before each item of the pattern. That counts the steps, and ends a match that has used them up.
struct RegularExpression: BitwiseCopyable {
    /// The offsets of a match and of its groups, in bytes. A group that took no part has none.
    struct Match {
        let start: Int
        let end: Int
        let groups: Run<Value>
    }

    private struct Meter {
        var steps: Int = 0
        var position: Int
        let limit: Int
        let regex: RegularExpression
    }

    private static let mostBacktrackingKibibytes: UInt32 = 16_384

    private let code: OpaquePointer
    private let groupCount: Int
    /// The steps of one callback. An item such as `a{5000}` can read that much and fail, which no callback shows.
    private let weight: Int
    private let hasBackReferences: Bool

    init(_ pattern: Text, flags: Text, at position: Int, in heap: Heap) throws {
        var options: UInt32 = PCRE2_UTF | PCRE2_AUTO_CALLOUT | PCRE2_ALT_BSUX | PCRE2_ALLOW_EMPTY_CLASS
        options |= PCRE2_MATCH_UNSET_BACKREF | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C
        if flags.contains(UInt8(ascii: "i")) { options |= PCRE2_CASELESS }
        if flags.contains(UInt8(ascii: "m")) { options |= PCRE2_MULTILINE }
        try heap.charge(100 + pattern.count * 4)
        var (failure, offset): (Int32, Int) = (0, 0)
        guard let code = pcre2_compile_8(pattern.start, pattern.count, options, &failure, &offset, nil) else {
            throw ExpressionError(
                "S0303",
                "The regular expression is not valid: \(Self.message(failure))",
                at: position
            )
        }
        var (groups, references, size): (UInt32, UInt32, Int) = (0, 0, 0)
        pcre2_pattern_info_8(code, UInt32(PCRE2_INFO_CAPTURECOUNT), &groups)
        pcre2_pattern_info_8(code, UInt32(PCRE2_INFO_BACKREFMAX), &references)
        pcre2_pattern_info_8(code, UInt32(PCRE2_INFO_SIZE), &size)
        do {
            try heap.charge(characters: size)
        } catch {
            pcre2_code_free_8(code)
            throw error
        }
        self.code = code
        groupCount = Int(groups)
        hasBackReferences = references > 0
        weight = 1 + Self.largestRepeat(in: pattern) / 32 + groupCount / 16 + pattern.count / 256
    }

    func release() { pcre2_code_free_8(code) }

    private static func message(_ code: Int32) -> String {
        var bytes: [UInt8] = Array(repeating: 0, count: 256)
        let count: Int32 = pcre2_get_error_message_8(code, &bytes, 256)
        return String(decoding: bytes.prefix(Int(max(0, count))), as: UTF8.self)
    }

    private static func largestRepeat(in pattern: Text) -> Int {
        var (largest, current): (Int, Int?) = (0, nil)
        for byte in pattern {
            current =
                byte == UInt8(ascii: "{")
                ? 0 : byte &- 0x30 < 10 ? current.map { min(65_535, $0 * 10 + Int(byte - 0x30)) } : nil
            largest = max(largest, current ?? 0)
        }
        return largest
    }

    /// The first match, or the next after one in this text that ended at an offset. That must not be empty, or it would repeat.
    func match(in text: Text, after end: Int?, in heap: Heap) throws -> Match? {
        guard let end else { return try search(text, from: 0, in: heap) }
        guard end < text.count, let match = try search(text, from: end, in: heap) else { return nil }
        guard match.end > match.start else {
            throw ExpressionError("D1004", "The regular expression matches an empty string")
        }
        return match
    }

    /// Only a search from the start checks the text's UTF-8, so one must come first.
    private func search(_ text: Text, from offset: Int, in heap: Heap) throws -> Match? {
        try heap.charge(10 + (offset == 0 ? text.count >> 5 : 0))
        guard let data = pcre2_match_data_create_from_pattern_8(code, nil),
            let context = pcre2_match_context_create_8(nil)
        else {
            preconditionFailure("PCRE2 cannot allocate a match")
        }
        defer {
            pcre2_match_data_free_8(data)
            pcre2_match_context_free_8(context)
        }
        var meter: Meter = Meter(position: offset, limit: heap.stepsLeft, regex: self)
        pcre2_set_heap_limit_8(context, Self.mostBacktrackingKibibytes)
        pcre2_set_match_limit_8(context, .max)
        let outcome: Int32 = withUnsafeMutablePointer(to: &meter) { meter in
            pcre2_set_callout_8(context, { RegularExpression.count($0, $1) }, meter)
            return pcre2_match_8(
                code,
                text.start,
                text.count,
                offset,
                offset == 0 ? 0 : PCRE2_NO_UTF_CHECK,
                data,
                context
            )
        }
        try heap.charge(meter.steps)
        if outcome == PCRE2_ERROR_NOMATCH {
            try heap.charge(bytes: text.count - offset)
            return nil
        }
        guard outcome > 0, let offsets = pcre2_get_ovector_pointer_8(data), offsets[0] >= offset,
            offsets[0] <= offsets[1]
        else {
            throw ExpressionError("U1005", "The regular expression failed: \(Self.message(outcome))")
        }
        var groups: Run<Value> = try Run(capacity: groupCount, in: heap)
        for group in 1..<groupCount + 1 {
            let (start, end): (Int, Int) = (offsets[2 * group], offsets[2 * group + 1])
            try groups.append(
                group < outcome && start >= 0 && start <= end ? .string(text.part(start, end)) : .nothing,
                in: heap
            )
        }
        return Match(start: offsets[0], end: offsets[1], groups: groups)
    }

    private static func count(_ block: UnsafeMutablePointer<pcre2_callout_block_8>?, _ data: UnsafeMutableRawPointer?)
        -> Int32
    {
        guard let block, let meter = data?.assumingMemoryBound(to: Meter.self) else { return PCRE2_ERROR_CALLOUT }
        let position: Int = block.pointee.current_position
        var bytes: Int = abs(position - meter.pointee.position)
        if meter.pointee.regex.hasBackReferences {
            for group in 1..<max(1, Int(block.pointee.capture_top)) {
                bytes += max(0, block.pointee.offset_vector[2 * group + 1] - block.pointee.offset_vector[2 * group])
            }
        }
        meter.pointee.steps += meter.pointee.regex.weight + bytes >> 4
        meter.pointee.position = position
        return meter.pointee.steps > meter.pointee.limit ? PCRE2_ERROR_CALLOUT : 0
    }
}
