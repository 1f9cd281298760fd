import CScan

typealias BytePointer = UnsafePointer<UInt8>

/// Searches in JSON text. They read only `[p, end)`, and return a position within `[p, end]`.
enum ScanKernels {
    /// The first quotation mark or backslash.
    @inline(__always) static func stringStop(_ p: BytePointer, _ end: BytePointer) -> BytePointer {
        cscan_string_stop(p, end)
    }

    /// The first byte that cannot belong to a number or literal.
    @inline(__always) static func scalarStop(_ p: BytePointer, _ end: BytePointer) -> BytePointer {
        cscan_scalar_stop(p, end)
    }

    /// The position behind the end of the container that contains `p`. `p` must be outside strings.
    @inline(__always) static func containerEnd(_ p: BytePointer, _ end: BytePointer) -> BytePointer {
        cscan_container_end(p, end)
    }

    /// The closing quotation mark of the string whose first byte is at `p`, or `end`.
    @inline(__always) static func stringEnd(
        _ p: BytePointer,
        _ end: BytePointer,
        _ hasEscapes: inout Bool
    ) -> BytePointer {
        var stop = stringStop(p, end)
        while stop < end, stop[0] == UInt8(ascii: "\\") {
            hasEscapes = true
            guard end - stop > 2 else { return end }
            stop = stringStop(stop + 2, end)
        }
        return stop
    }

    /// Whether the name from `p` to `stop` contains a dot.
    @inline(__always) static func hasDot(_ p: BytePointer, _ stop: BytePointer, _ end: BytePointer) -> Bool {
        cscan_has_dot(p, stop, end)
    }

    @inline(__always) static func skipSpace(_ p: inout BytePointer, _ end: BytePointer) {
        while p < end, p[0] <= 0x20 { p += 1 }
    }

    /// The position behind the value at `p`.
    @inline(__always) static func valueEnd(_ p: BytePointer, _ end: BytePointer) -> BytePointer {
        switch p[0] {
        case UInt8(ascii: "\""):
            var hasEscapes = false
            let stop = stringEnd(p + 1, end, &hasEscapes)
            return stop < end ? stop + 1 : end
        case UInt8(ascii: "{"), UInt8(ascii: "["):
            return containerEnd(p + 1, end)
        default:
            return scalarStop(p, end)
        }
    }
}
