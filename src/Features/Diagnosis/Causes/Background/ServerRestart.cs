namespace Fabric.Diagnosis.Causes;

/// <summary>Rules out a restart of the server if its Pod's status did not change.</summary>
internal sealed class ServerRestart() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Rejected | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        var (states, period) = (c.ServerStates, c.Failure.Period);
        var during = states.Where(state => period.Contains(state.At, Attempt.Tolerance)).Append(states.FindLast(state => state.At < period.From));
        return states is [var oldest, ..] && during.All(state => state is null || !state.IsTerminating && state.Restarts == oldest.Restarts)
            ? new RuledOut($"a restart or termination of {oldest.Key}") : null;
    }
}
