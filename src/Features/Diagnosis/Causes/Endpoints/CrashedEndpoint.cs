namespace Fabric.Diagnosis.Causes;

/// <summary>A container of the Service's last pod has ended.</summary>
internal sealed class CrashedEndpoint() : Hypothesis(Symptom.NoTarget)
{
    protected override Verdict? Test(Case c) => UnreadyEndpoints.Recorded(c).Find(owner => owner.State is { IsTerminating: false, LastExit: { } exit } state
        && (state.Problem is not null || c.Failure.Period.Contains(exit.At, Facts.NoticeTime))) is { State: { } ended } owner
        ? PodText.WithExit(c.Failure with { IsRestated = true }, ended, EndpointStates.Describe(owner)) : null;
}
