import EventModel
import StackTemplates
import TemplateTree
import Testing

@Suite struct TemplateFunctionTests {
    /// The rows of a table whose two columns are separated by ` => `.
    private func rows(_ table: String) -> [(String, String)] {
        table.split(separator: "\n").map { row in
            let columns = row.split(separator: " => ")
            return (String(columns[0]), String(columns[1]))
        }
    }

    @Test func functionsGiveTheirValues() throws {
        let table = """
            [{'Ref': 'Stage'}, {'Ref': 'Count'}, {'Ref': 'Names'}, {'Ref': 'Q'}] => ['dev', '1', ['a', 'b', 'c'], 'Q:ref']
            {'Fn::Sub': '${AWS::Partition} ${AWS::Region} ${AWS::AccountId}'} => 'aws eu-west-1 111122223333'
            {'Fn::Sub': '${AWS::StackName} ${AWS::StackId} ${AWS::URLSuffix}'} => 'shop id-1 amazonaws.com'
            [{'Fn::GetAtt': 'Q.A.B'}, {'Fn::GetAtt': ['Q', {'Ref': 'Stage'}]}] => ['Q:A.B', 'Q:dev']
            {'Fn::Sub': '${Q}/${ Q.Arn }/${!Q}/$Q/é${'} => 'Q:ref/Q:Arn/${Q}/$Q/é${'
            {'Fn::Sub': ['${Stage}${N}${V}', {'Stage': '${Q}', 'N': 1.50, 'V': {'Ref': 'AWS::NoValue'}}]} => '${Q}1.50'
            {'Fn::Join': ['-', ['a', {'Ref': 'AWS::NoValue'}, 7, true, {'Ref': 'Q'}]]} => 'a-7-true-Q:ref'
            [{'Fn::Join': ['', []]}, {'Fn::Join': ['+', {'Fn::GetAtt': 'Q.List'}]}] => ['', 'l0+l1']
            {'Fn::Select': [{'Ref': 'Count'}, {'Ref': 'Names'}]} => 'b'
            {'Fn::Select': [1, {'Fn::Split': [':', {'Fn::GetAtt': 'Q.Arn'}]}]} => 'Arn'
            [{'Fn::Split': ['||', '||a|b||||c||']}, {'Fn::Split': [',', '']}] => [['', 'a|b', '', 'c', ''], ['']]
            {'Fn::FindInMap': ['Sizes', {'Ref': 'Stage'}, 'All']} => ['x', 'y']
            {'Fn::FindInMap': ['Sizes', 'dev', 'Small', {'DefaultValue': 9}]} => 5
            {'Fn::FindInMap': ['Sizes', 'prod', 'Small', {'DefaultValue': 9}]} => 9
            [{'Fn::If': ['Yes', 1, {'Ref': 'Off'}]}, {'Fn::If': ['No', {'Ref': 'Off'}, 2]}] => [1, 2]
            {'A': {'Fn::If': ['No', 1, {'Ref': 'AWS::NoValue'}]}, 'B': [{'Ref': 'AWS::NoValue'}, null]} => {'B': [null]}
            {'Fn::Base64': {'Fn::Sub': '${Stage}!'}} => 'ZGV2IQ=='
            {'Fn::ImportValue': {'Fn::Sub': '${AWS::StackName}-bus'}} => 'central'
            [{'Fn::Length': {'Ref': 'Names'}}, {'Fn::ToJsonString': [1, {'Ref': 'AWS::NoValue'}, {}]}] => [3, '[1,{}]']
            [{'Ref': 'x', 'Other': 1}, {'Condition': 'x'}, '${Q}'] => [{'Ref': 'x', 'Other': 1}, {'Condition': 'x'}, '${Q}']
            """
        for (value, expected) in rows(table) {
            let result = try TemplateText.evaluate(value)
            let json = try TemplateText.json(expected)
            #expect(result?.json == json && result?.containsSecret == false, "\(value)")
        }
    }

    @Test func mistakesInFunctionsAreNamed() throws {
        let table = """
            {'Ref': 'Stag'} => there is no parameter or resource 'Stag'; did you mean 'Stage'?
            {'Ref': 'AWS::AccountID'} => did you mean 'AWS::AccountId'?
            {'Ref': 'Off'} => the resource 'Off' is needed here, but its condition 'No' is false
            {'Ref': ['Q']} => the name in Ref must be a string
            {'Fn::GetAtt': 'Q'} => Fn::GetAtt takes a resource and an attribute
            {'Fn::GetAtt': 'Stage.Arn'} => there is no resource 'Stage'
            {'Fn::Sub': '${aws:username}'} => to keep it as text, begin it with '${!'
            {'Fn::Sub': '${Names}'} => the variable 'Names' of Fn::Sub must be a string
            {'Fn::Sub': []} => Fn::Sub takes a string
            {'Fn::Join': ['', 'a']} => the second argument of Fn::Join must be a list
            {'Fn::Join': ['', [['a']]]} => an element in Fn::Join must be a string
            {'Fn::Join': ['', []], 'Name': 'a'} => 'Fn::Join' cannot have other keys beside it
            {'Fn::Joni': []} => there is no function 'Fn::Joni'; did you mean 'Fn::Join'?
            {'Fn::Select': [3, {'Ref': 'Names'}]} => has no element '3'
            {'Fn::Select': [-1, ['a']]} => has no element '-1'
            {'Fn::Split': ['', 'a']} => cannot be empty
            {'Fn::FindInMap': ['Size', 'dev', 'All']} => there is no mapping 'Size'; did you mean 'Sizes'?
            {'Fn::FindInMap': ['Sizes', 'prod', 'All']} => the mapping 'Sizes' has no key 'prod'
            {'Fn::FindInMap': ['Sizes', 'dev', 'Big']} => has no key 'Big' under the key 'dev'
            {'Fn::If': ['Yess', 1, 2]} => there is no condition 'Yess'; did you mean 'Yes'?
            {'Fn::If': ['Yes', 1]} => Fn::If takes a list of a condition's name and two values
            {'Fn::Equals': [1, 1]} => allowed only in Conditions and Rules
            {'Fn::ImportValue': 'shop-buss'} => exports 'shop-buss'; did you mean 'shop-bus'?
            {'Fn::ImportValue': {'Ref': 'Q'}} => cannot depend on a resource
            {'Fn::ImportValue': {'Ref': 'Key'}} => cannot contain a secret
            {'Fn::Select': [{'Ref': 'Key'}, ['a']]} => has no element at this secret index
            {'Fn::FindInMap': ['Sizes', {'Ref': 'Key'}, 'All']} => under the key with this secret name
            {'Fn::FindInMap': [{'Ref': 'Key'}, 'dev', 'All']} => there is no mapping with this secret name
            '{{resolve:vault:a}}' => needs the service secretsmanager, ssm or ssm-secure
            '{{resolve:ssm:a}' => does not end with '}}'
            {'Fn::Sub': ['{{resolve:ssm:${V}}}', {'V': {'Fn::Base64': {'Ref': 'Key'}}}]} => only as a whole value
            {'Fn::Sub': ['{{resolve:ssm:${V}}}', {'V': {'Fn::Base64': {'Ref': 'Q'}}}]} => only as a whole value
            """
        for (value, expected) in rows(table) {
            let found = try TemplateText.mistakes(TemplateText.around(value))
            #expect(
                found.count == 1 && found[0].contains(expected) && !found[0].contains("hunter"),
                "\(value): \(found)"
            )
        }
    }

    @Test func secrecyFollowsAValueAndKeepsItOutOfOutputs() throws {
        let table = """
            {'Ref': 'Key'} => 'hunter,2'
            {'Fn::Sub': '${Q} ${Key}'} => 'Q:ref hunter,2'
            {'Fn::Join': [{'Ref': 'Pin'}, {'Fn::GetAtt': 'Q.List'}]} => 'l00l1'
            {'Fn::Select': [0, {'Fn::Split': [',', {'Fn::Sub': '${Key}${Q}'}]}]} => 'hunter'
            {'Fn::Select': [0, {'Fn::Split': [{'Ref': 'Pin'}, 'a0b']}]} => 'a'
            {'Fn::Select': [{'Ref': 'Pin'}, [{'Ref': 'Q'}]]} => 'Q:ref'
            {'Fn::FindInMap': ['Sizes', {'Ref': 'Key'}, 'Small']} => '7'
            {'Fn::FindInMap': ['Sizes', {'Ref': 'Q'}, 'Small', {'DefaultValue': {'Ref': 'Pin'}}]} => '0'
            {'Fn::Base64': {'Fn::Sub': '${Pin}${Q}'}} => 'MFE6cmVm'
            {'Fn::If': ['Yes', {'Ref': 'Pin'}, 'a']} => '0'
            {'Fn::ToJsonString': {'Fn::Select': [{'Ref': 'Pin'}, [[true]]]}} => '[\\'true\\']'
            {'Fn::Length': {'Fn::Split': [',', {'Ref': 'Key'}]}} => '2'
            """
        for (value, expected) in rows(table) {
            let known = try TemplateText.evaluate(value)
            let early = try TemplateText.evaluate(value, exists: false)
            let json = try TemplateText.json(expected)
            #expect(known?.json == json && known?.isSecret == true && early?.isSecret == true, "\(value)")
            let output = "'Outputs': {'O': {'Value': \(value)}},"
            let found = try TemplateText.mistakes(TemplateText.around("1", sections: output))
            #expect(
                found == ["line 1: the output 'O' contains a secret, but outputs are shown and recorded"],
                "\(value)"
            )
        }
        let export = "'Outputs': {'O': {'Value': 1, 'Export': {'Name': {'Ref': 'Key'}}}},"
        let found = try TemplateText.mistakes(TemplateText.around("1", sections: export))
        #expect(found == ["line 1: the name of an export cannot contain a secret"])
    }

    @Test func onlyThePartsThatNeedAResourceAreUnknown() throws {
        let value =
            "[{'Fn::Sub': '${Q}'}, {'Fn::Split': [':', {'Ref': 'Q'}]}, {'Fn::Select': [1, [{'Ref': 'Q'}, 'a']]}]"
        let parts = try TemplateText.evaluate(value, exists: false)?.list?.map(\.content)
        #expect(parts == [.unknown, .unknown, .scalar("a")])
    }

    @Test func aMistakeThatOnlyTheValueOfAResourceShowsIsThrown() {
        #expect(throws: TemplateError(line: 1, "the list of Fn::Select has no element '5'; the first one is 0")) {
            try TemplateText.evaluate("{'Fn::Select': [5, {'Fn::Split': [':', {'Ref': 'Q'}]}]}")
        }
    }

    @Test func dynamicReferencesTakeSuppliedValues() throws {
        let value = """
            ['a{{resolve:ssm:/url}}b{{resolve:ssm:/url}}', {'Fn::Sub': '{{resolve:ssm-secure:/${Stage}/pin:2}}'}, \
            {'Fn::Join': ['', ['{{resolve:', 'secretsmanager:', {'Ref': 'Q'}, ':SecretString:::}}']]}, {'Ref': 'Key'}, \
            {'Fn::Sub': '{{resolve:secretsmanager:${Pin}}}'}]
            """
        let key = "Key={{resolve:ssm:/url}}"
        let names = ["ssm:/url", "ssm-secure:/dev/pin:2", "secretsmanager:${Q}:SecretString", "secretsmanager:${Pin}"]
        let missing = try TemplateText.mistakes(TemplateText.around(value), [key])
        #expect(missing == ["these parameters need a value: " + names.map { "'\($0)'" }.joined(separator: ", ")])

        let parameters = zip(names, ["u", "{{resolve:ssm:/url}}", "s", "t"]).map { "\($0)=\($1)" } + [key]
        let list = try TemplateText.evaluate(value, parameters, exists: false)?.list
        #expect(list?.map(\.text) == ["aubu", "{{resolve:ssm:/url}}", "s", "u", "t"])
        #expect(list?.map(\.isSecret) == [false, true, true, true, true])
        let bound = try TemplateText.bind(TemplateText.around(value), parameters)
        #expect(bound.references.isEmpty)
        #expect(bound.parameters.compactMap(\.text) == ["u", "dev", "1", "a, b ,c"])
    }

    @Test func aSecretIsNotSearchedForDynamicReferences() throws {
        let value = try TemplateText.evaluate("{'Fn::Sub': '${Key}}}'}", ["Key=x{{resolve:ssm:hunter"])
        #expect(value?.text == "x{{resolve:ssm:hunter}}")
    }
}
