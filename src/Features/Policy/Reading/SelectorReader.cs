using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>Reads label selectors (LabelSelector in apimachinery's meta/v1).</summary>
internal static partial class SelectorReader
{
    private const int MaxRequirements = 1000;
    private const int MaxValues = 10_000;

    /// <returns>Null if it is invalid. A missing selector counts as empty; callers that need another meaning check for it first.</returns>
    public static LabelSelector? Read(ObjectField field)
    {
        if (field.IsMissing)
            return LabelSelector.All;
        if (!field.HasOnly("matchLabels", "matchExpressions"))
            return null;
        var requirements = new List<LabelRequirement?>();
        var labels = field["matchLabels"];
        if (labels.IsObject)
            requirements.AddRange(labels.Entries().Select(entry => ReadLabel(entry.Key, entry.Value)));
        else if (!labels.IsMissing)
            labels.AddError("must be an object of labels");
        var isReadable = labels.IsObject || labels.IsMissing;
        // The list is not truncated, because an omitted requirement would not be checked.
        if (field["matchExpressions"].Items(int.MaxValue) is not { } expressions)
            return null;
        if (expressions.Length > MaxRequirements)
        {
            field["matchExpressions"].AddError($"there may be at most {MaxRequirements}");
            return null;
        }
        requirements.AddRange(expressions.Select(ReadExpression));
        return isReadable && requirements.All(r => r is not null) ? new LabelSelector(requirements!) : null;
    }

    /// <summary>Reads the fields <c>podSelector</c>, <c>namespaceSelector</c> and <c>serviceAccounts</c> of an object.</summary>
    /// <param name="ns">The namespace without a <c>namespaceSelector</c>; null for all.</param>
    /// <returns>Null if a field is invalid.</returns>
    public static PodScope? ReadScope(ObjectField parent, string? ns)
    {
        var (pods, namespaces) = (Read(parent["podSelector"]), Read(parent["namespaceSelector"]));
        if (ReadServiceAccounts(parent["serviceAccounts"]) is not { } accounts || pods is null || namespaces is null)
            return null;
        pods = accounts.IsAll ? pods : new LabelSelector([.. pods.Requirements, .. accounts.Requirements]);
        return ns is not null && parent["namespaceSelector"].IsMissing ? PodScope.InNamespace(ns, pods) : PodScope.InNamespaces(namespaces, pods);
    }

    private static LabelSelector? ReadServiceAccounts(ObjectField list)
    {
        if (list.IsMissing)
            return LabelSelector.All;
        if (list.Items(MaxValues) is not { } items)
            return null;
        if (items.IsEmpty)
            list.AddError("must have at least one name; leave it out for all service accounts");
        var names = items.Select(ReadServiceAccount).ToImmutableArray();
        return names.IsEmpty || names.Contains(null) ? null : new([new LabelRequirement(PodInfo.ServiceAccountKey, LabelOperator.In, names!)]);
    }

    private static string? ReadServiceAccount(ObjectField field)
    {
        const string expected = "a service account's name: lower-case letters, digits, '-' and '.'";
        if (field.Text(expected) is not { } name)
            return null;
        if (PolicyManifest.NamePattern().IsMatch(name))
            return name;
        field.AddError($"must be {expected}");
        return null;
    }

    private static LabelRequirement? ReadLabel(string key, ObjectField value) =>
        ValidateKey(value, key) && ReadValue(value) is { } text ? new LabelRequirement(key, LabelOperator.In, [text]) : null;

    private static LabelRequirement? ReadExpression(ObjectField field)
    {
        if (!field.HasOnly("key", "operator", "values") || field["key"].Text("a label's key") is not { } key || !ValidateKey(field["key"], key))
            return null;
        const string operators = "In, NotIn, Exists or DoesNotExist";
        if (field["operator"].Text(operators) is not { } name)
            return null;
        if (name is not ("In" or "NotIn" or "Exists" or "DoesNotExist"))
        {
            field["operator"].AddError($"must be {operators}");
            return null;
        }
        var @operator = Enum.Parse<LabelOperator>(name);
        if (field["values"].Items(int.MaxValue) is not { } items)
            return null;
        var hasValues = @operator is LabelOperator.In or LabelOperator.NotIn;
        if (hasValues ? items.Length is 0 or > MaxValues : items.Length > 0)
        {
            field["values"].AddError(hasValues ? $"{name} needs 1 to {MaxValues} values" : $"{name} takes no values");
            return null;
        }
        var values = items.Select(ReadValue).ToImmutableArray();
        return values.All(v => v is not null) ? new LabelRequirement(key, @operator, values!) : null;
    }

    private static bool ValidateKey(ObjectField field, string key)
    {
        if (KeyPattern().IsMatch(key))
            return true;
        field.AddError($"'{key}' is not a valid label key: that is a name of up to 63 letters, digits, '-', '_' and '.', with an optional DOMAIN/ prefix");
        return false;
    }

    private static string? ReadValue(ObjectField field)
    {
        const string expected = "a label's value: up to 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends";
        if (field.Text(expected) is not { } text)
            return null;
        if (ValuePattern().IsMatch(text))
            return text;
        field.AddError($"must be {expected}");
        return null;
    }

    [GeneratedRegex(@"\A(?:(?=[^/]{1,253}/)[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*/)?[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?\z")]
    private static partial Regex KeyPattern();

    [GeneratedRegex(@"\A(?:[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?\z")]
    private static partial Regex ValuePattern();
}
