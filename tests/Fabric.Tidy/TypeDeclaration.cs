using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>A top-level type in one file; a partial type has several.</summary>
/// <param name="Index">Where <paramref name="Text"/> begins in the file.</param>
public sealed partial record TypeDeclaration(SourceFile File, string Namespace, string Name, int Index, string Text)
{
    /// <summary>The types in src/.</summary>
    public static IReadOnlyList<TypeDeclaration> InProduct { get; } =
    [
        .. from file in Tree.CSharp.Under("src/")
           let space = NamespaceLine().Match(file.Text).Groups["name"].Value
           from match in Declaration().Matches(file.Text)
           select new TypeDeclaration(file, space, match.Groups["name"].Value, match.Index, match.Value),
    ];

    public int Lines => Text.AsSpan().Count('\n') + 1;

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline)]
    private static partial Regex NamespaceLine();

    // Namespaces are file-scoped, so a type's lines are indented, empty or its own braces.
    [GeneratedRegex(@"^(\w+ )*(class|struct|record|interface|enum) (?<name>\w+).*(\n+[ {}#].*)*", RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
