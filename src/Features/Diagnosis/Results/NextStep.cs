using Fabric.CommandLine;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The arguments of a query, as the user wrote them.</summary>
/// <param name="Namespace">Null if the names don't depend on one. Without names, null means the whole cluster.</param>
public sealed record WhyQuestion(string? Source, string? Target, string? Namespace, PacketProtocol? Protocol, ushort? Port)
{
    public string ToCommand(string command, string? option, bool keepsScheme) =>
        string.Join(' ', ToArguments(keepsScheme).Append(option).OfType<string>().Select(DiagnosisText.ShellQuote).Prepend($"kubectl fabric {command}"));

    /// <summary>A URL keeps at most its scheme, host and port, because it may have a password.</summary>
    public IEnumerable<string> ToArguments(bool keepsScheme)
    {
        string?[] words =
        [
            Shorten(Source), Shorten(Target),
            .. Namespace is { } ns ? (string[])["-n", ns] : Source is null ? ["-A"] : [],
            .. Protocol is { } protocol ? (string[])["--proto", EnumNames.Of(protocol)] : [],
            .. Port is { } port ? (string[])["--port", $"{port}"] : [],
        ];
        return words.OfType<string>();

        string? Shorten(string? text)
        {
            if (text?.Contains("://", StringComparison.Ordinal) != true)
                return text;
            var name = EndpointName.Parse(text, "");
            var host = (keepsScheme ? $"{name.Scheme}://" : "") + (name.Address is { IsV6: true } ? $"[{name.Name}]" : name.Name);
            return Port is null && name.Port is { } urlPort ? $"{host}:{urlPort}" : host;
        }
    }
}

/// <summary>A feature that can investigate further where the recorded evidence ends.</summary>
public interface INextStepSource : IContribution
{
    /// <param name="symptoms">What is known to go wrong; empty if nothing is.</param>
    Remedy Suggest(WhyQuestion question, IReadOnlyList<Cause> symptoms);
}

/// <summary>Decides whether a result leaves the question open.</summary>
internal static class NextStep
{
    /// <summary>Adds a suggestion if something fails now for an unknown reason, or if nothing shows whether a connection works.</summary>
    public static DiagnosisResult AddTo(DiagnosisResult result, EvidenceSource source, WhyQuestion question)
    {
        // Nothing more can be observed about the past, and a team (a namespace-scoped user) has no further tools.
        if (!source.IsLive || source.Range.Until is not null || source.Team is not null)
            return result;
        return AddTo(result with { ProbeStep = ProbeStepFor(result, question) }, question, InstalledFeatures.Of<INextStepSource>().FirstOrDefault());
    }

    internal static DiagnosisResult AddTo(DiagnosisResult result, WhyQuestion question, INextStepSource? tool)
    {
        var symptoms = result.ProminentIncidents.Where(incident => incident is { To: null, Explanation: null })
            .Select(incident => incident.Cause).Where(IsSymptom).ToList();
        var isUndecided = question.Target is not null && result.Status is DiagnosisStatus.Allowed or DiagnosisStatus.Unknown;
        return symptoms.Count > 0 || isUndecided ? result with { NextStep = tool?.Suggest(question, symptoms) } : result;
    }

    private static Remedy? ProbeStepFor(DiagnosisResult result, WhyQuestion question)
    {
        var open = result.ProminentIncidents.FirstOrDefault(incident => incident is { To: null, NotChecked.IsEmpty: false });
        var isUndecided = result.Status is DiagnosisStatus.Works or DiagnosisStatus.Allowed;
        var asked = question.Target is null ? open?.Example : open is not null || isUndecided ? question : null;
        return asked is null || !result.Probes.IsEmpty || !result.CanProbe ? null
            : new Remedy(open is null ? "To test it from the client:"
                : "To test what was not checked:", asked.ToCommand(WhyCommand.Name, "--probe", keepsScheme: true));
    }

    /// <summary>These say how connections fail, but not why.</summary>
    private static bool IsSymptom(Cause cause) => cause
        is Cause.Refused or Cause.NoAnswer or Cause.Unreachable or Cause.Reset or Cause.Closed or Cause.NoReply or Cause.Stalled or Cause.InsidePod;
}
