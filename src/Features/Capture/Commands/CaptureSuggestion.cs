using Fabric.CommandLine;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>The capture that <c>fabric why</c> suggests when it can't name a cause.</summary>
internal sealed class CaptureSuggestion : INextStepSource
{
    public Remedy Suggest(WhyQuestion question, IReadOnlyList<Cause> symptoms)
    {
        var isLocal = question.Target is not null && EndpointName.Parse(question.Target, "").IsLocalhost;
        // These symptoms leave open on which hop the packets get lost.
        var needsUnderlay = question.Target is not null && symptoms.Any(cause => cause is Cause.NoAnswer or Cause.Unreachable or Cause.Stalled);
        string?[] words =
        [
            "kubectl", "fabric", CaptureCommand.Name, WithoutUrl(question.Source), isLocal ? null : WithoutUrl(question.Target),
            .. question.Namespace is { } ns ? (string[])["-n", ns] : question.Source is null ? ["-A"] : [],
            .. question.Protocol is { } protocol ? (string[])["--proto", EnumNames.Of(protocol)] : [],
            .. question.Port is { } port ? (string[])["--port", $"{port}"] : [],
            isLocal ? "--interface=lo" : needsUnderlay ? "--underlay" : null,
        ];
        return new Remedy($"To see the packets, {(symptoms.Count == 0 ? "connect during a capture" : "capture them")}:",
            string.Join(' ', words.OfType<string>().Select(DiagnosisText.ShellQuote)));

        // A URL may have a password.
        string? WithoutUrl(string? text)
        {
            if (text?.Contains("://", StringComparison.Ordinal) != true)
                return text;
            var name = EndpointName.Parse(text, "");
            var host = name.Address is { IsV6: true } ? $"[{name.Name}]" : name.Name;
            return question.Port is null && name.Port is { } urlPort ? $"{host}:{urlPort}" : host;
        }
    }
}
