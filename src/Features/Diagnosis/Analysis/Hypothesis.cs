using System.Text.Json;

namespace Fabric.Diagnosis;

/// <summary>One possible cause. It reads the facts of a case, and changes nothing. <see cref="Precedence"/> chooses among the confirmed ones.</summary>
/// <param name="explains">The failures that it could explain.</param>
internal abstract class Hypothesis(Symptom explains)
{
    /// <summary>The value of <see cref="Incident.Explanation"/>.</summary>
    public string Name => JsonNamingPolicy.CamelCase.ConvertName(GetType().Name);

    public bool MayExplain(Symptom symptom) => (explains & symptom) != 0;

    /// <summary>Override it to read facts that no other hypothesis needs.</summary>
    /// <returns>Null if no fact bears on it.</returns>
    public virtual Task<Verdict?> TestAsync(Case c) => Task.FromResult(Test(c));

    protected virtual Verdict? Test(Case c) => null;
}
