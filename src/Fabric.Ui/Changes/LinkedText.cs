using System.Text.RegularExpressions;
using Fabric.CommandLine.Output;
using Fabric.Ui.State;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;

namespace Fabric.Ui.Changes;

/// <summary>Renders journal text, with links for the pods and policies that it names. The text is never interpreted as markup.</summary>
public sealed partial class LinkedText : ComponentBase
{
    [Parameter, EditorRequired]
    public required string Text { get; set; }

    [Inject]
    private ViewState State { get; init; } = null!;

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        var text = Humanize.ShortIds(Text);
        var written = 0;
        foreach (var name in ReferencePattern().EnumerateMatches(text))
        {
            var reference = text.Substring(name.Index, name.Length);
            builder.AddContent(0, text[written..name.Index]);
            builder.OpenElement(1, "a");
            builder.AddAttribute(2, "href", LinkTo(reference));
            builder.AddContent(3, reference);
            builder.CloseElement();
            written = name.Index + name.Length;
        }
        builder.AddContent(4, text[written..]);
    }

    private string LinkTo(string reference)
    {
        var (kind, name) = (reference[..reference.IndexOf(' ')], reference[(reference.IndexOf(' ') + 1)..]);
        return kind.Equals(Selection.Pod, StringComparison.OrdinalIgnoreCase)
            ? State.Link(Paths.Pods, (ViewState.SelectionParameter, $"{new Selection(Selection.Pod, name)}"))
            : State.Link(Paths.Policies, (ViewState.SelectionParameter, $"{new Selection(Selection.Policy, $"{kind}/{name}")}"));
    }

    [GeneratedRegex(@"\b(?:(?:[Pp]od|(?:Network|MultiNetwork|Traffic)Policy) [a-z0-9][a-z0-9.-]*/|Cluster(?:Network|Traffic)Policy )[a-z0-9.-]*[a-z0-9]")]
    private static partial Regex ReferencePattern();
}
