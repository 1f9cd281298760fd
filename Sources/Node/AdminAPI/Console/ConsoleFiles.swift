import NodeSettings
import NodeSupport
import SansIO
import WebConsole

/// The files of the console, which are embedded in the program.
enum ConsoleFiles {
    /// Pages run and load nothing but these files, and cannot turn text into markup.
    private static let policy: String =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
        + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
    private static let types: [Substring: String] = [
        "html": "text/html", "js": "text/javascript", "css": "text/css", "svg": "image/svg+xml",
    ]

    private static let files: [String: (body: [UInt8], tag: String)] = Dictionary(
        uniqueKeysWithValues: (0..<busbar_console_file_count()).map { index in
            let file = busbar_console_file_at(index)
            let body = Array(String(cString: file.text).utf8)
            return (
                String(cString: file.path), (body, "\"\(Hexadecimal.text(OpenSSLDigest.sha256(body).prefix(12)))\"")
            )
        }
    )

    /// The response for a path below `/console/`. Browsers revalidate each file, so an upgrade takes effect on reload.
    static func response(to request: HTTPRequest, path: String) -> HTTPResponse {
        let name = path.isEmpty ? "index.html" : path
        guard let file = files[name], let type = types[name.split(separator: ".").last ?? ""] else {
            return AdminResponse.text(404, "The console has no such file.\n")
        }
        let headers = [
            HTTPField("content-type", "\(type); charset=utf-8"), HTTPField("etag", file.tag),
            HTTPField("cache-control", "no-cache"), HTTPField("content-security-policy", policy),
            HTTPField("x-content-type-options", "nosniff"), HTTPField("referrer-policy", "no-referrer"),
            HTTPField("cross-origin-opener-policy", "same-origin"),
            HTTPField("cross-origin-resource-policy", "same-origin"),
        ]
        let isCurrent = request.header("if-none-match") == file.tag
        return HTTPResponse(status: isCurrent ? 304 : 200, headers: headers, body: isCurrent ? [] : file.body)
    }
}
