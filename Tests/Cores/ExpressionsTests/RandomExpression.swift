import SansIO

/// Makes expressions that mostly parse, with values at the edges of their types.
struct RandomExpression {
    var random: SeededGenerator

    private static let leaves = #"""
        0 1 -1 2.5 3 1e308 -1e308 1e-320 9007199254740993 (0/0) (1/0) null true "" "a" "é😀" "\ud800" "$1$0" "#,##0.0e0" "w;o" "I" \#
        "[Y]-[M01][D]" "[FNn,*-2][Z0]" "2026-01-15T01:02:03Z" "+0100" "MD5" "[1]" /a*/ /(.)(x)?/ /\b/ [] {} [1..4] ["b","a"] \#
        $ $$ $v $f * ** % Data Data.boxes Data.grid Data.note Data.id Data.customer items price sku $string $append
        """#.split(separator: " ")
    private static let shapes = """
        _._ _._ _[_] _[] _^(_) _^(>_,_) _{_:_} _@$v._ _#$v._ _[_]#$v[_] (_) (_;_) [_,_] _.[_] [_.._] {"k":_} {_:_} -_ _+_ _*_ _%_ \
        _&_ _=_ _<_ (_)in(_) (_)or(_) _?_:_ _??_ _~>_ _~>|_|_,_| ($v:=_;_) ($f:=function($v){_};_) $f(_) (_)(_) (_)(?,_) \
        function($v,$f){_} function($v)<a<n>-s?>{_}(_)
        """.split(separator: " ")
    private static let functions = """
        string boolean not exists type assert parse clone keys lookup spread merge each sift count append reverse distinct sort zip \
        partition range map filter single reduce number abs floor sqrt round power sum average max formatBase formatNumber \
        formatInteger parseInteger length substring substringBefore substringAfter uppercase trim pad join contains match split \
        replace base64encode base64decode encodeUrl decodeUrl hash now fromMillis toMillis random shuffle uuid
        """.split(separator: " ")

    private mutating func pick(_ choices: [Substring]) -> Substring {
        choices[.random(in: choices.indices, using: &random)]
    }

    mutating func next(depth: Int) -> String {
        let choice = depth == 0 ? 0 : Int.random(in: 0..<6, using: &random)
        if choice == 0 { return String(pick(Self.leaves)) }
        let shape =
            choice < 4
            ? String(pick(Self.shapes)) : "$\(pick(Self.functions))(\(pick(["_", "_", "_,_", "_,_", "_,_,_"])))"
        return shape.map { $0 == "_" ? next(depth: depth - 1) : String($0) }.joined()
    }
}
